//! The APIs for topics and configurations in every version.

use ottla_wire::alter_configs_request as alter;
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::delete_topics_request::DeleteTopicState;
use ottla_wire::describe_configs_request::DescribeConfigsResource;
use ottla_wire::incremental_alter_configs_request as incremental;

use super::*;

pub(super) fn topics(law: &mut Law) {
    law.holds(is!(CreateTopicsResponse), |_, version| {
        let ask =
            |name: String, num_partitions: i32, replication_factor: i16, validate_only: bool| CreateTopicsRequest {
                topics: vec![CreatableTopic {
                    name: name.into(),
                    num_partitions,
                    replication_factor,
                    ..Default::default()
                }]
                .into(),
                timeout_ms: 1000,
                validate_only,
            };
        vec![
            ask(format!("made-{version}"), 1, 1, false),
            ask("flights".to_owned(), 1, 1, false),
            ask("wide".to_owned(), 1, 9, true),
            ask("in valid".to_owned(), -1, -1, true),
        ]
    });
    law.holds(is!(CreatePartitionsResponse), |_, version| {
        let ask = |name: &'static str, count: i32| CreatePartitionsRequest {
            topics: vec![CreatePartitionsTopic { name: name.into(), count, assignments: None }].into(),
            timeout_ms: 1000,
            validate_only: false,
        };
        vec![ask("flights", 3 + i32::from(version)), ask("flights", 1), ask("nowhere", 3)]
    });
    law.holds(is!(DeleteTopicsResponse), |law, version| {
        let made = format!("made-{}", version + 1);
        if version < 6 {
            let topic_names = vec![made.into(), "nowhere".into()].into();
            return vec![DeleteTopicsRequest { topic_names, timeout_ms: 1000, ..Default::default() }];
        }
        let by_name = |name: String| DeleteTopicState { name: Some(name.into()), topic_id: Uuid::ZERO };
        let by_id = DeleteTopicState { name: None, topic_id: law.ids[1] };
        let topics = vec![by_name(made), by_name("nowhere".to_owned()), by_id].into();
        vec![DeleteTopicsRequest { topics, timeout_ms: 1000, ..Default::default() }]
    });
}

/// Topics, brokers, loggers, subscriptions, groups, and an unknown resource type.
const RESOURCES: [(i8, &str); 9] =
    [(2, "flights"), (2, "nowhere"), (4, "1"), (4, ""), (4, "9"), (8, "1"), (16, "all"), (32, "readers"), (77, "x")];

pub(super) fn configs(law: &mut Law) {
    law.holds(is!(DescribeConfigsResponse), |_, version| {
        let ask = |(resource_type, name): (i8, &'static str)| DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type,
                resource_name: name.into(),
                configuration_keys: None,
            }]
            .into(),
            include_synonyms: true,
            include_documentation: 3 <= version,
        };
        RESOURCES.map(ask).to_vec()
    });
    law.holds(is!(AlterConfigsResponse), |_, _| {
        let ask = |(resource_type, name): (i8, &'static str)| AlterConfigsRequest {
            resources: vec![alter::AlterConfigsResource {
                resource_type,
                resource_name: name.into(),
                configs: vec![alter::AlterableConfig { name: "retention.ms".into(), value: Some("5".into()) }].into(),
            }]
            .into(),
            validate_only: false,
        };
        RESOURCES.map(ask).to_vec()
    });
    law.holds(is!(IncrementalAlterConfigsResponse), |_, _| {
        let ask = |(resource_type, name): (i8, &'static str)| IncrementalAlterConfigsRequest {
            resources: vec![incremental::AlterConfigsResource {
                resource_type,
                resource_name: name.into(),
                configs: vec![incremental::AlterableConfig {
                    name: "retention.ms".into(),
                    config_operation: 0,
                    value: Some("many".into()),
                }]
                .into(),
            }]
            .into(),
            validate_only: false,
        };
        RESOURCES.map(ask).to_vec()
    });
    law.holds(is!(ListConfigResourcesResponse), |_, version| {
        let ask = |resource_types: Vec<i8>| ListConfigResourcesRequest { resource_types: resource_types.into() };
        if version == 0 {
            vec![ask(Vec::new())]
        } else {
            vec![ask(Vec::new()), ask(vec![2, 4, 8, 16, 32]), ask(vec![99])]
        }
    });
}
