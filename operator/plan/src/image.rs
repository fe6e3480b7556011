//! Recognizes Strimzi's images by their references. They hold Java programs, and cannot run in place of Ottla's.

/// Parts of the paths under which Strimzi and Red Hat publish the images.
const PUBLISHERS: [&str; 3] = ["strimzi/", "amq-streams", "amq7/"];

/// The parts of an image reference that a copy in a private registry keeps.
#[derive(Clone, Copy, Debug)]
pub struct Image<'a> {
    reference: &'a str,
    /// The last part of its path.
    pub name: &'a str,
    /// Its tag, which may be empty.
    pub tag: &'a str,
}

impl<'a> Image<'a> {
    /// Splits a reference such as `registry:5000/team/kafka:0.45.0-kafka-3.9.0@sha256:…`.
    pub fn parse(reference: &'a str) -> Image<'a> {
        let path = reference.split_once('@').map_or(reference, |(path, _)| path);
        let last = path.rsplit_once('/').map_or(path, |(_, last)| last);
        let (name, tag) = last.split_once(':').unwrap_or((last, ""));
        Image { reference, name, tag }
    }

    /// Returns whether the image is Strimzi's, a copy of it, or built on it.
    pub fn is_strimzis(self) -> bool {
        let is_copy = self.name.starts_with("strimzi-") || self.has_strimzis_tag();
        PUBLISHERS.iter().any(|part| self.reference.contains(part)) || (is_copy && !self.reference.contains("ottla"))
    }

    /// Returns whether the tag names a release of Strimzi and one of Kafka, as in `0.45.0-kafka-3.9.0`.
    pub fn has_strimzis_tag(self) -> bool {
        let is_release = |text: &str| {
            let numbers = text.split('-').next().unwrap_or_default().split('.');
            numbers.map(|number| number.parse::<u32>().is_ok()).eq([true; 3])
        };
        let releases = self.tag.split_once("-kafka-");
        releases.is_some_and(|(strimzi, kafka)| (strimzi == "latest" || is_release(strimzi)) && is_release(kafka))
    }
}
