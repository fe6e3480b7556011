//! Keeps a page in the spelling that the node's settings ask for. Each scrape checks them and the file of rules, so a
//! change needs no restart. After a mistake, the previous spelling stays.

use std::path::{Path, PathBuf};

use ottla_config::ottla::{METRICS_ALLOW_LIST, METRICS_RULES_FILE, OttlaConfig};
use ottla_metrics::table::Process;
use ottla_metrics::{AllowList, Rules, Spelling};
use tokio::sync::watch;

use super::Page;

/// More than any valid file of rules has.
const FILE_BYTES_MAX: u64 = 1 << 20;

pub(super) struct SpelledPage {
    settings: watch::Receiver<OttlaConfig>,
    /// The directory of the configuration file.
    folder: PathBuf,
    /// What the previous scrape has found.
    source: Source,
    page: Page,
}

#[derive(PartialEq, Eq)]
enum Source {
    Default,
    AllowList(String),
    Rules(Result<String, String>),
}

impl SpelledPage {
    pub(super) fn new(settings: watch::Receiver<OttlaConfig>, config_file: Option<&Path>) -> SpelledPage {
        let folder = config_file.and_then(Path::parent).map(Path::to_owned).unwrap_or_default();
        SpelledPage { settings, folder, source: Source::Default, page: Page::new(Process::Node, Spelling::Default) }
    }

    /// Returns the page. This may read a file.
    pub(super) fn current(&mut self) -> &mut Page {
        let OttlaConfig { metrics_rules_file, metrics_allow_list, .. } = self.settings.borrow().clone();
        let source = match (metrics_rules_file, metrics_allow_list) {
            (Some(file), _) => Source::Rules(read(&self.folder.join(file))),
            (None, Some(list)) => Source::AllowList(list),
            (None, None) => Source::Default,
        };
        if source != self.source {
            match source.spelling() {
                Ok(spelling) => self.page = Page::new(Process::Node, spelling),
                Err(why) => tracing::warn!("{why}; the metrics keep their names until this is corrected"),
            }
            self.source = source;
        }
        &mut self.page
    }
}

impl Source {
    fn spelling(&self) -> Result<Spelling, String> {
        match self {
            Source::Default => Ok(Spelling::Default),
            Source::AllowList(list) => {
                AllowList::parse(list).map(Spelling::Reporter).map_err(|why| format!("{METRICS_ALLOW_LIST}: {why}"))
            }
            Source::Rules(text) => {
                let rules = text.clone().and_then(|text| Rules::parse(&text));
                let rules = rules.map_err(|why| format!("{METRICS_RULES_FILE}: {why}"))?;
                rules.warnings().iter().for_each(|warning| tracing::warn!("{METRICS_RULES_FILE}: {warning}"));
                Ok(Spelling::Exporter(rules))
            }
        }
    }
}

fn read(path: &Path) -> Result<String, String> {
    ottla_text::read_at_most(path, FILE_BYTES_MAX).map_err(|error| format!("cannot read {}: {error}", path.display()))
}
