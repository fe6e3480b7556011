//! DescribeClientQuotas and AlterClientQuotas (KIP-546). They need DescribeConfigs and AlterConfigs on the cluster.
//! Quotas are enforced in `throttle`.

use ottla_controller::Controller;
use ottla_metadata::decide::quotas::{Alteration, Results, decide_alter_quotas};
use ottla_metadata::decide::{RECORDS_MAX, Refusal};
use ottla_quotas::{Entity, Filter, FilterError};
use ottla_wire::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse,
    ErrorCode, alter_client_quotas_response as altered, describe_client_quotas_response as described,
};

use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Resource, error_fields};

/// The limit on the total size of entity names in one request's records. Each record repeats its entity, and all must
/// fit in one batch.
const NAME_BYTES_MAX: usize = 4 << 20;

pub(crate) fn describe(context: &Context<'_>, request: &DescribeClientQuotasRequest<'_>) -> Result<Encoded, Failure> {
    let response = match filter(context, request) {
        Ok(filter) => {
            let entries = context.view.image.quotas.iter().filter(|(entity, _)| filter.matches(entity));
            let entries = entries.map(|(entity, values)| {
                let parts = entity.parts().map(|(entity_type, name)| described::EntityData {
                    entity_type: entity_type.into(),
                    entity_name: name.map(Into::into),
                });
                let values = values.iter().map(|(key, value)| described::ValueData { key: key.into(), value: *value });
                described::EntryData { entity: parts.collect(), values: values.collect() }
            });
            DescribeClientQuotasResponse { entries: Some(entries.collect()), ..Default::default() }
        }
        Err(refusal) => DescribeClientQuotasResponse {
            error_code: refusal.code.code(),
            error_message: refusal.message,
            entries: None,
            ..Default::default()
        },
    };
    context.head.encode(&DescribeClientQuotasResponse { throttle_time_ms: context.head.throttle(), ..response })
}

fn filter(context: &Context<'_>, request: &DescribeClientQuotasRequest<'_>) -> Result<Filter, Refusal> {
    if !context.allows(Operation::DescribeConfigs, Resource::Cluster) {
        return Err(Refusal::silent(ErrorCode::ClusterAuthorizationFailed));
    }
    let components = request.components.iter().map(|one| (one.entity_type, one.match_type, one.r#match));
    Filter::new(components, request.strict).map_err(|error| match error {
        FilterError::Invalid(message) => Refusal::new(ErrorCode::InvalidRequest, message),
        FilterError::Unsupported(message) => Refusal::new(ErrorCode::UnsupportedVersion, message),
    })
}

pub(crate) fn alter(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AlterClientQuotasRequest<'_>,
) -> Result<Decided, Failure> {
    let (alterations, head) = (alterations(request), context.head);
    let refuse_all = |refusal: Refusal| {
        let results = alterations.iter().map(|alteration| (alteration.entity.clone(), Err(refusal.clone())));
        encode(head, &results.collect()).map(Decided::from)
    };
    if !context.allows(Operation::AlterConfigs, Resource::Cluster) {
        return refuse_all(Refusal::of(ErrorCode::ClusterAuthorizationFailed));
    }
    if is_too_large(&alterations) {
        let message =
            format!("A request can alter at most {RECORDS_MAX} quotas, with {NAME_BYTES_MAX} bytes of names.");
        return refuse_all(Refusal::new(ErrorCode::PolicyViolation, message));
    }

    let decision = controller
        .decide(context.view.config, |cluster, _| decide_alter_quotas(cluster, &alterations, request.validate_only));
    let decision = decision.ok_or(Failure::NoController)?;

    let reply = encode(head, &decision.reply)?;
    let commit_point = controller.append(&decision.records, context.now);
    Ok(Decided::once(commit_point, context.view.config.network.request_timeout, reply, move |code| {
        // An entity that was already refused keeps its error.
        let results = decision.reply.into_iter().map(|(entity, result)| (entity, result.and(Err(Refusal::of(code)))));
        encode(head, &results.collect())
    }))
}

fn alterations(request: &AlterClientQuotasRequest<'_>) -> Vec<Alteration> {
    let alterations = request.entries.iter().map(|entry| Alteration {
        entity: entry.entity.iter().map(|part| (part.entity_type, part.entity_name)).collect(),
        changes: entry.ops.iter().map(|op| (op.key.into_owned(), (!op.remove).then_some(op.value))).collect(),
    });
    alterations.collect()
}

fn is_too_large(alterations: &[Alteration]) -> bool {
    let name_bytes = |entity: &Entity| entity.parts().map(|(_, name)| name.map_or(0, str::len)).sum::<usize>();
    let changes: usize = alterations.iter().map(|one| one.changes.len()).sum();
    let bytes: usize = alterations.iter().map(|one| one.changes.len() * name_bytes(&one.entity)).sum();
    RECORDS_MAX < changes.max(alterations.len()) || NAME_BYTES_MAX < bytes
}

fn encode(head: Head, results: &Results) -> Result<Encoded, Failure> {
    let entries = results.iter().map(|(entity, result)| {
        let parts = entity.parts().map(|(entity_type, name)| altered::EntityData {
            entity_type: entity_type.into(),
            entity_name: name.map(Into::into),
        });
        let (error_code, error_message) = error_fields(result.as_ref().err());
        altered::EntryData { error_code, error_message, entity: parts.collect() }
    });
    head.encode(&AlterClientQuotasResponse { throttle_time_ms: head.throttle(), entries: entries.collect() })
}
