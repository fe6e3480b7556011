//! Pods in a real cloud: machines of several architectures, proxies, cloud identities, and slow load balancers.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_model::time::text_of;
use ottla_plan::settings::Variables;
use serde_json::{Value, json};

use crate::support::{Namespace, built, reasons, restarted, smallest, with};

fn pod_spec(namespace: &Namespace, kafka: &Kafka) -> Value {
    let plan = namespace.plan(kafka, &[]);
    let set = plan.objects.iter().find(|object| object.key.kind == ObjectKind::StatefulSet);
    set.unwrap_or_else(|| panic!("{plan}")).body["spec"]["template"]["spec"].clone()
}

#[test]
fn pods_select_the_architecture_of_the_default_image_unless_the_user_knows_better() {
    let mut namespace = Namespace::default();
    namespace.settings.architecture = Some("amd64".to_owned());
    let selector = |kafka: &Kafka| pod_spec(&namespace, kafka)["nodeSelector"].clone();
    assert_eq!(selector(&smallest()), json!({"kubernetes.io/arch": "amd64"}));
    assert_eq!(selector(&with(&smallest(), "/kafka/image", json!("example.com/own:1"))), Value::Null);
    let term = json!({"matchExpressions": [{"key": "kubernetes.io/arch", "operator": "In", "values": ["arm64"]}]});
    let affinity =
        json!({"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}});
    assert_eq!(selector(&with(&smallest(), "/kafka/template", json!({"pod": {"affinity": affinity}}))), Value::Null);
}

#[test]
fn containers_get_the_proxies_of_the_operator_unless_they_have_their_own() {
    let mut namespace = Namespace::default();
    namespace.settings.proxies = [("HTTPS_PROXY", "http://a:$(b)@proxy"), ("NO_PROXY", ".svc")]
        .map(|(name, value)| (name.into(), value.into()))
        .into();
    let own = json!({"name": "no_proxy", "value": "*"});
    let spec = pod_spec(&namespace, &with(&smallest(), "/kafka/template", json!({"kafkaContainer": {"env": [own]}})));
    let mut variables = spec["containers"][0]["env"].as_array().unwrap().clone();
    variables.retain(|variable| variable["name"].as_str().unwrap().to_lowercase().ends_with("_proxy"));
    assert_eq!(variables, [own, json!({"name": "HTTPS_PROXY", "value": "http://a:$$(b)@proxy"})]);
}

#[test]
fn a_proxy_for_java_gets_a_warning_and_other_options_of_java_do_not() {
    let warnings = |name: &str| {
        let options = json!({"javaSystemProperties": [{"name": name, "value": "proxy"}]});
        reasons(built(&with(&smallest(), "/kafka/jvmOptions", options)).1.status.json(), "Warning").concat()
    };
    assert_eq!(warnings("user.timezone"), "");
    let said = warnings("https.proxyHost");
    assert!(said.contains("spec.kafka.jvmOptions.javaSystemProperties[0] names a proxy, and has no effect"), "{said}");
    assert!(said.contains("set the variable HTTPS_PROXY"), "{said}");
}

#[test]
fn metadata_that_only_webhooks_read_restarts_the_pods() {
    for (object, field, key, restarts) in [
        ("pod", "labels", "azure.workload.identity/use", 1),
        ("serviceAccount", "annotations", "eks.amazonaws.com/role-arn", 1),
        ("pod", "annotations", "linkerd.io/inject", 1),
        ("pod", "annotations", "sidecar.istio.io/inject", 1),
        ("pod", "annotations", "traffic.sidecar.istio.io/excludeInboundPorts", 1),
        ("pod", "annotations", "proxy.istio.io/config", 1),
        ("pod", "annotations", "config.linkerd.io/opaque-ports", 1),
        ("serviceAccount", "annotations", "proxy.istio.io/config", 0),
        ("pod", "labels", "istio.io/dataplane-mode", 0),
        ("pod", "labels", "example.com/like.istio.io", 0),
        ("pod", "labels", "team", 0),
        // Google's metadata server reads it at each request.
        ("serviceAccount", "annotations", "iam.gke.io/gcp-service-account", 0),
    ] {
        let (mut namespace, mut kafka) = built(&smallest());
        for template in [json!({object: {"metadata": {field: {key: "true"}}}}), json!({})] {
            kafka = with(&kafka, "/kafka/template", template);
            assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])).len(), restarts, "{key}");
        }
    }
}

#[test]
fn a_further_prefix_restarts_a_held_cluster_only_when_its_owner_changes_such_a_key() {
    let read =
        |list: &str| Variables(&|name| (name == "OTTLA_RESTART_KEY_PREFIXES").then(|| list.to_owned())).settings();
    assert!(read("*.example.com/").unwrap_err().to_string().contains("without wildcards"));
    let meshed = |kafka: &Kafka, ports: &str| {
        with(kafka, "/kafka/template", json!({"pod": {"metadata": {"annotations": {"mesh.example.com/ports": ports}}}}))
    };
    let (mut namespace, mut kafka) = built(&meshed(&smallest(), "9090"));
    namespace.settings.holds_clusters = true;
    namespace.settings.restart_key_prefixes = read("other/, mesh.example.com/").unwrap().restart_key_prefixes;
    for clock in [0, 3_600_000] {
        namespace.clock = clock;
        assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), [""; 0]);
    }
    assert_eq!(restarted(&namespace.converge(&mut meshed(&kafka, "9091"), &mut [])).len(), 1);
}

#[test]
fn agents_that_read_jmx_get_a_warning() {
    let warnings = |path, value| reasons(built(&with(&smallest(), path, value)).1.status.json(), "Warning").concat();
    for (path, value, expected) in [
        ("/kafka/jmxOptions", json!({}), "spec.kafka.jmxOptions has no effect: the brokers have no JMX"),
        ("/jmxTrans", json!({"outputDefinitions": [], "kafkaQueries": []}), "spec.jmxTrans has no effect"),
    ] {
        let said = warnings(path, value);
        assert!(said.contains(expected), "{said}");
    }
}

#[test]
fn a_version_that_served_old_clients_gets_a_warning_until_the_cluster_runs() {
    for (version, is_old) in [("2.8", true), ("3.9.0", true), ("4.0.0", false)] {
        let manifest = with(&smallest(), "/kafka/version", json!(version));
        let first = Namespace::default().plan(&manifest, &[]);
        assert_eq!(reasons(&first.status, "Warning").concat().contains("old clients"), is_old, "{first}");
        let (namespace, kafka) = &mut built(&manifest);
        let plan = namespace.reconcile(kafka, &mut []);
        assert_eq!(plan.notes.concat().contains("old clients"), is_old, "{plan}");
        assert_eq!(reasons(kafka.status.json(), "Warning"), [""; 0]);
    }
}

#[test]
fn a_pod_gets_the_token_of_its_account_only_if_a_listener_reads_it() {
    let token = "/var/run/secrets/kubernetes.io/serviceaccount/token";
    let (issuer, keys) = ("https://kubernetes.default.svc", "https://kubernetes.default.svc/openid/v1/jwks");
    let oauth = |location: &str| json!({"type": "oauth", "validIssuerUri": issuer, "jwksEndpointUri": keys, "serverBearerTokenLocation": location});
    let module = format!(
        "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required oauth.valid.issuer.uri=\"{issuer}\" \
         oauth.jwks.endpoint.uri=\"{keys}\" oauth.server.bearer.token.location=\"{token}\";"
    );
    let custom = json!({"type": "custom", "sasl": true, "listenerConfig": {
        "sasl.enabled.mechanisms": "OAUTHBEARER",
        "oauthbearer.sasl.server.callback.handler.class": "io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler",
        "oauthbearer.sasl.jaas.config": module,
    }});
    for (authentication, is_mounted) in [(oauth(token), true), (custom, true), (oauth("/mnt/token"), false)] {
        let kafka = with(&smallest(), "/kafka/listeners/0/authentication", authentication);
        assert_eq!(pod_spec(&Namespace::default(), &kafka)["automountServiceAccountToken"], is_mounted);
    }
}

#[test]
fn a_load_balancer_that_takes_minutes_costs_no_restart_and_no_warning() {
    let mut namespace = Namespace::default();
    let mut kafka = with(&smallest(), "/kafka/listeners/0/type", json!("loadbalancer"));
    namespace.reconcile(&mut kafka, &mut []);
    let created = text_of(namespace.now());
    let services: Vec<String> = namespace.world.of_kind(ObjectKind::Service).map(|(name, _)| name.to_owned()).collect();
    for name in services {
        namespace
            .edit(ObjectKind::Service.named(name), |service| service["metadata"]["creationTimestamp"] = json!(created));
    }
    namespace.clock = 240_000;
    let mut plans = Vec::from([(); 3].map(|()| namespace.reconcile(&mut kafka, &mut [])));
    assert_eq!(reasons(kafka.status.json(), "Warning"), [""; 0]);
    assert_eq!(namespace.world.of_kind(ObjectKind::Pod).count(), 0);
    namespace.has_balancers = true;
    plans.extend(namespace.converge(&mut kafka, &mut []));
    assert_eq!(restarted(&plans), [""; 0]);
}
