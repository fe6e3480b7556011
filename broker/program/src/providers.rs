//! Reads the files and environment variables that placeholders in the configuration stand for. `ottla_config::providers` has the rules.

use std::path::Path;

use anyhow::Result;
use ottla_config::Properties;
use ottla_config::providers::{Providers, Source};

/// Replaces the placeholders of the providers that the properties declare.
///
/// # Errors
/// If a provider is not built in, or a placeholder cannot be resolved.
pub(crate) fn resolve(properties: &Properties) -> Result<Properties> {
    Ok(Providers::read(properties)?.resolve(properties, read)?)
}

fn read(source: Source<'_>) -> Result<String, String> {
    let failed = |path: &Path, why| format!("read {}: {why}", path.display());
    match source {
        Source::Variable(name) => {
            let value = std::env::var_os(name).ok_or("the variable is not set")?;
            value.into_string().map_err(|_secret| "the variable is not valid UTF-8".to_owned())
        }
        Source::File(path) => {
            ottla_text::read_secret(&path, ottla_text::FILE_BYTES_MAX).map_err(|why| failed(&path, why))
        }
        Source::Property(path, key) => {
            let text =
                ottla_text::read_properties(path, ottla_text::FILE_BYTES_MAX).map_err(|why| failed(path, why))?;
            let mut properties = Properties::parse(&text).map_err(|why| why.to_string())?;
            properties.remove(key).ok_or_else(|| "the file does not have this key".to_owned())
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use crate::options::Options;
    use crate::settings;

    fn rack(value: &str) -> Result<String, String> {
        let mut options = Options::try_parse_from(["ottla-broker", "--dev"]).unwrap().serve;
        options.overrides.push(("config.providers".to_owned(), "File,Directory,EnvVar".to_owned()));
        for name in ["File", "Directory", "EnvVar"] {
            let class = format!("org.apache.kafka.common.config.provider.{name}ConfigProvider");
            options.overrides.push((format!("config.providers.{name}.class"), class));
        }
        options.overrides.push(("broker.rack".to_owned(), value.to_owned()));
        settings::load(&options).map(|(config, _)| config.rack.unwrap()).map_err(|why| why.to_string())
    }

    #[test]
    fn the_first_key_counts_in_every_encoding_and_a_secret_keeps_its_bytes() {
        let folder = tempfile::tempdir().unwrap();
        let (file, text) = (folder.path().join("file"), "\u{feff}zone=Umeå\r\n");
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [&utf16[..], b"zone=Ume\xe5\n", text.as_bytes()] {
            std::fs::write(&file, bytes).unwrap();
            assert_eq!(settings::read(&file).unwrap().get("zone"), Some("Umeå"));
            assert_eq!(rack(&format!("${{File:{}:zone}}", file.display())).unwrap(), "Umeå");
        }
        assert_eq!(super::read(super::Source::File(file)).unwrap(), text);
    }

    #[test]
    fn a_node_starts_with_values_from_files_and_variables() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("zone"), "a=b").unwrap();
        let (folder, path) = (folder.path().display(), std::env::var("PATH").unwrap());
        let value = format!("${{File:{folder}/zone:a}} ${{EnvVar:PATH}} ${{Directory:{folder}:zone}}");
        assert_eq!(rack(&value), Ok(format!("b {path} a=b")));
        for missing in
            [format!("${{File:{folder}/zone:c}}"), format!("${{Directory:{folder}:c}}"), "${EnvVar:no such}".to_owned()]
        {
            assert!(rack(&missing).unwrap_err().starts_with(&format!("broker.rack: cannot resolve {missing}: ")));
        }
    }
}
