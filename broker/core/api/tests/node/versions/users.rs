//! The APIs for logins, SCRAM credentials, quotas, telemetry and delegation tokens in every version.

use ottla_sasl::TokenKey;
use ottla_vocabulary::{Principal, Secret};
use ottla_wire::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use ottla_wire::describe_user_scram_credentials_request::UserName;

use super::*;

pub(super) fn users(law: &mut Law) {
    // A client that needs no login, or is already logged in, gets an error.
    law.holds(is!(SaslHandshakeResponse), |_, _| vec![SaslHandshakeRequest { mechanism: "PLAIN".into() }]);
    law.holds(is!(SaslAuthenticateResponse), |_, _| vec![SaslAuthenticateRequest { auth_bytes: b"x".into() }]);
    law.holds(is!(AlterUserScramCredentialsResponse), |_, _| {
        let upsertion = ScramCredentialUpsertion {
            name: "alice".into(),
            mechanism: 1,
            iterations: 4096,
            salt: b"salt".into(),
            salted_password: b"salted".into(),
            ..Default::default()
        };
        let deletion = ScramCredentialDeletion { name: "nobody".into(), mechanism: 1 };
        let (deletions, upsertions) = (vec![deletion].into(), vec![upsertion].into());
        vec![AlterUserScramCredentialsRequest { deletions, upsertions }]
    });
    law.holds(is!(DescribeUserScramCredentialsResponse), |_, _| {
        let named = ["alice", "nobody", "twice", "twice"].map(|name| UserName { name: name.into() });
        [None, Some(named.to_vec().into())]
            .map(|users| DescribeUserScramCredentialsRequest { users, include_keys: false })
            .to_vec()
    });
}

pub(super) fn quotas(law: &mut Law) {
    law.holds(is!(AlterClientQuotasResponse), |_, _| {
        vec![crate::quotas::alteration(&["user=dave,client-id producer_byte_rate=5", "nobody=x y=1"])]
    });
    law.holds(is!(DescribeClientQuotasResponse), |_, _| ["", "nobody"].map(crate::quotas::filter).to_vec());
}

pub(super) fn telemetry(law: &mut Law) {
    let ids = [Uuid::ZERO, Uuid([5; 16]), Uuid([5; 16])];
    law.holds(is!(GetTelemetrySubscriptionsResponse), |_, _| {
        ids.map(|client_instance_id| GetTelemetrySubscriptionsRequest { client_instance_id }).into()
    });
    law.holds(is!(PushTelemetryResponse), |_, _| {
        ids.map(|client_instance_id| PushTelemetryRequest { client_instance_id, ..Default::default() }).into()
    });
}

pub(super) fn tokens(law: &mut Law) {
    let hmacs = |law: &Law| {
        let (key, image) = (TokenKey::new(&Secret::new("secret")), law.world.node.image());
        image.tokens.iter().map(|(id, _)| key.hmac(id)).chain([Vec::new()]).collect::<Vec<_>>().into_iter()
    };
    for name in ["alice", "bob", "ANONYMOUS"] {
        law.world.peer.principal = Principal::new("User", name);
        law.holds(is!(CreateDelegationTokenResponse), |_, version| {
            let (owner_principal_type, owner_principal_name) = (Some("User".into()), Some("carol".into()));
            let for_carol =
                CreateDelegationTokenRequest { owner_principal_type, owner_principal_name, ..Default::default() };
            [Default::default()].into_iter().chain((3 <= version).then_some(for_carol)).collect()
        });
        law.holds(is!(RenewDelegationTokenResponse), |law, _| {
            hmacs(law).map(|hmac| RenewDelegationTokenRequest { hmac: hmac.into(), renew_period_ms: -1 }).collect()
        });
        law.holds(is!(ExpireDelegationTokenResponse), |law, _| {
            hmacs(law)
                .map(|hmac| ExpireDelegationTokenRequest { hmac: hmac.into(), expiry_time_period_ms: 60_000 })
                .collect()
        });
        law.holds(is!(DescribeDelegationTokenResponse), |_, _| vec![DescribeDelegationTokenRequest { owners: None }]);
    }
}
