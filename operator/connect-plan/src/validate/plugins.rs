//! Reads the plugins of Kafka Connect: `spec.plugins`, which are mounted, and `spec.build`, which are downloaded.

use ottla_crds::Kind;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason};
use ottla_plan::validate::template;

use super::{WORKERS, connection, optional, required, templates};
use crate::model::{Artifact, Build, Download, ImageVolume, MavenArtifact, MavenMirror, MountedPlugin, Output, Plugin};

/// The options of Kaniko and Buildah that allow a registry without a valid certificate.
const INSECURE: [&str; 7] = [
    "--insecure",
    "--insecure=true",
    "--insecure-pull",
    "--skip-tls-verify",
    "--skip-tls-verify=true",
    "--skip-tls-verify-pull",
    "--tls-verify=false",
];

/// Reads both sections. Without pods, nothing is mounted and no image is built.
pub(super) fn read(
    kind: Kind,
    spec: &Place<'_>,
    has_pods: bool,
    findings: &mut Findings,
) -> (Vec<MountedPlugin>, Option<Build>) {
    if kind.is_mirror() {
        return (Vec::new(), None);
    }
    let (mut names, mut mounted) = (Vec::new(), Vec::new());
    if has_pods && kind == Kind::KafkaConnect {
        for plugin in spec.field("plugins").enter().elements() {
            let name = directory(&plugin.field("name"), &mut names, findings);
            let images = artifacts(&plugin, findings).iter().map(|place| image(place, findings)).collect();
            mounted.push(MountedPlugin { name, images });
        }
        mounted.retain(|plugin| !plugin.images.is_empty());
    }
    let mut plugins = Vec::new();
    for plugin in spec.field("build").field("plugins").elements() {
        let name = directory(&plugin.field("name"), &mut names, findings);
        let artifacts = artifacts(&plugin, findings).iter().map(|place| artifact(place, findings)).collect();
        plugins.push(Plugin { name, artifacts });
    }
    plugins.retain(|plugin| !plugin.artifacts.is_empty());
    (mounted, (!plugins.is_empty()).then(|| build(plugins, spec, has_pods, findings)))
}

/// Reads a name that becomes a directory, and adds it to the names that are taken.
pub(super) fn directory(place: &Place<'_>, taken: &mut Vec<String>, findings: &mut Findings) -> String {
    let name = file_name(place, findings).unwrap_or_default();
    if taken.contains(&name) {
        findings.refuse(
            WORKERS,
            place.path(),
            format!("must be unique, because it names a directory (got {name:?} twice)"),
        );
    }
    taken.push(name.clone());
    name
}

fn file_name(place: &Place<'_>, findings: &mut Findings) -> Option<String> {
    let name = optional(place)?;
    if matches!(name.as_str(), "" | "." | "..") || name.contains(['/', '\\', '\0']) {
        findings.refuse(WORKERS, place.path(), format!("must be a plain file name without a directory (got {name:?})"));
    }
    Some(name)
}

fn artifacts<'a>(plugin: &Place<'a>, findings: &mut Findings) -> Vec<Place<'a>> {
    let place = plugin.field("artifacts");
    let artifacts = place.elements();
    if artifacts.is_empty() {
        place.take();
        findings.warn(
            WORKERS,
            Reason::UnsupportedFields,
            format!("{} is empty, so the plugin is left out", place.path()),
        );
    }
    artifacts
}

fn image(place: &Place<'_>, findings: &mut Findings) -> ImageVolume {
    place.field("type").take();
    let policy = place.field("pullPolicy");
    if let Some(other) = policy.text().filter(|text| !["Always", "Never", "IfNotPresent"].contains(text)) {
        findings.refuse(WORKERS, policy.path(), format!("must be Always, Never or IfNotPresent (got {other:?})"));
    }
    let reference = required(&place.field("reference"), "name the image with the plugin", WORKERS, findings);
    ImageVolume { reference, pull_policy: optional(&policy) }
}

fn artifact(place: &Place<'_>, findings: &mut Findings) -> Artifact {
    match place.field("type").text() {
        Some("maven") => Artifact::Maven(maven(place, findings)),
        Some("jar") => Artifact::Jar(download(place, findings)),
        Some("tgz") => Artifact::Tgz(download(place, findings)),
        Some("zip") => Artifact::Zip(download(place, findings)),
        _ => {
            let file_name = file_name(&place.field("fileName"), findings);
            Artifact::Other(Download { file_name, ..download(place, findings) })
        }
    }
}

fn download(place: &Place<'_>, findings: &mut Findings) -> Download {
    let checksum = place.field("sha512sum");
    let sha512sum = checksum.text().map(|text| text.trim().to_ascii_lowercase()).filter(|text| !text.is_empty());
    if let Some(text) = &sha512sum
        && (text.len() != 128 || !text.chars().all(|digit| digit.is_ascii_hexdigit()))
    {
        let rule = format!("must be the 128 hexadecimal digits that sha512sum prints (got {text:?})");
        findings.refuse(WORKERS, checksum.path(), rule);
    }
    let insecure = place.field("insecure").flag().unwrap_or(false);
    Download {
        url: url(&place.field("url"), &["https://", "http://", "ftp://"], findings),
        sha512sum,
        insecure,
        file_name: None,
    }
}

fn maven(place: &Place<'_>, findings: &mut Findings) -> MavenArtifact {
    let [group, artifact, version] = ["group", "artifact", "version"]
        .map(|field| required(&place.field(field), "an artifact of the type maven needs it", WORKERS, findings));
    let repository = place.field("repository");
    let mirrors = place.field("mirrors").enter().elements();
    MavenArtifact {
        group,
        artifact,
        version,
        repository: repository.is_present().then(|| url(&repository, WEB, findings)),
        mirrors: mirrors.iter().map(|mirror| MavenMirror { url: url(&mirror.field("url"), WEB, findings) }).collect(),
        include_scope: optional(&place.field("includeScope")),
        insecure: place.field("insecure").flag().unwrap_or(false),
    }
}

/// The schemes of Maven repositories.
const WEB: &[&str] = &["https://", "http://"];

fn url(place: &Place<'_>, schemes: &[&str], findings: &mut Findings) -> String {
    let url = place.text().unwrap_or_default();
    let rest = schemes.iter().find_map(|scheme| url.strip_prefix(scheme));
    if rest.is_none_or(|rest| rest.is_empty() || rest.contains(char::is_whitespace)) {
        findings.refuse(
            WORKERS,
            place.path(),
            format!("must be a URL that starts with {} (got {url:?})", schemes.join(" or ")),
        );
    }
    url.to_owned()
}

fn build(plugins: Vec<Plugin>, spec: &Place<'_>, has_pods: bool, findings: &mut Findings) -> Build {
    if !has_pods {
        return Build { plugins, output: None, resources: None, container: Default::default() };
    }
    let (resources, older) = (spec.field("build").field("resources"), spec.field("buildResources"));
    let resources = if resources.is_present() { resources } else { older };
    Build {
        plugins,
        output: output(spec, findings),
        resources: template::resources(&resources.enter(), WORKERS, findings),
        container: template::container(&spec.field("template").field("buildContainer").enter(), WORKERS, findings),
    }
}

fn output(spec: &Place<'_>, findings: &mut Findings) -> Option<Output> {
    let place = spec.field("build").field("output");
    if place.field("type").peek()? == "imagestream" {
        place.take();
        let message = format!(
            "{} has no effect: images are not pushed to ImageStreams, so each pod downloads the plugins when it starts; \
             use the type docker to push an image",
            place.path()
        );
        findings.warn(WORKERS, Reason::UnsupportedFields, message);
        return None;
    }
    place.field("type").take();
    let mut is_insecure = false;
    for field in ["additionalKanikoOptions", "additionalBuildOptions", "additionalPushOptions"] {
        // Other options stay unread, and are reported.
        for option in place.field(field).enter().elements() {
            if option.peek().is_some_and(|option| INSECURE.iter().any(|insecure| option == insecure)) {
                option.take();
                is_insecure = true;
            }
        }
    }
    let templates = spec.field("template");
    let mut secret = |place: Place<'_>| place.is_present().then(|| connection::secret_name(&place, findings));
    let (push_secret, pull_secret) =
        (secret(place.field("pushSecret")), secret(templates.field("buildConfig").field("pullSecret")));
    let pod = templates.field("buildPod").enter();
    Some(Output {
        image: required(&place.field("image"), "name the image to push", WORKERS, findings),
        push_secret,
        pull_secret,
        is_insecure,
        job: templates::metadata(&templates.field("buildConfig"), findings),
        pod: templates::metadata(&pod, findings),
        pod_spec: template::pod_spec(&pod, &pod, WORKERS, findings),
        service_account: templates::metadata(&templates.field("buildServiceAccount"), findings),
    })
}
