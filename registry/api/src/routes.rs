//! The table of all endpoints. It drives both the routing and the OpenAPI document, so the two cannot disagree.

use crate::decide::{Exchange, Reply};
use crate::response::Failure;
use crate::{compatibility, configure, delete, list, openapi, read, register};

/// One endpoint.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) method: &'static str,
    pub(crate) template: &'static str,
    pub(crate) kind: Kind,
    pub(crate) handler: fn(&Exchange<'_>) -> Result<Reply, Failure>,
    pub(crate) summary: &'static str,
    /// The query parameters that have an effect. Others are ignored, because clients send them freely.
    pub(crate) query: &'static [&'static str],
    /// The request's schema in `openapi.json`, if it has a body.
    pub(crate) body: Option<&'static str>,
    /// The response's schema in `openapi.json`.
    pub(crate) response: &'static str,
}

/// What the shell must know about an endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// Needs no login.
    Public,
    /// Finds its answer in an index.
    Read,
    /// Parses schemas, or walks over many.
    Search,
    /// Can change the registry.
    Write,
}

impl Route {
    /// Returns the segments of the template.
    pub(crate) fn parts(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.template.split('/').filter(|part| !part.is_empty())
    }
}

/// All endpoints, the most frequent first.
#[rustfmt::skip]
pub(crate) static ROUTES: &[Route] = &[
    Route {
        method: "GET", template: "/", kind: Kind::Public,
        summary: "Tells that the registry is running",
        query: &[],
        handler: read::root, body: None, response: "Object",
    },
    Route {
        method: "GET", template: "/schemas/ids/{id}", kind: Kind::Read,
        summary: "Returns the schema with an id",
        query: &["subject", "format", "referenceFormat", "fetchMaxId", "includeSubjects"],
        handler: read::by_id, body: None, response: "Schema",
    },
    Route {
        method: "GET", template: "/schemas/ids/{id}/schema", kind: Kind::Read,
        summary: "Returns the text of the schema with an id",
        query: &["subject", "format"],
        handler: read::text_by_id, body: None, response: "Text",
    },
    Route {
        method: "GET", template: "/schemas/ids/{id}/subjects", kind: Kind::Search,
        summary: "Lists the subjects that use an id",
        query: &["subject", "deleted", "offset", "limit"],
        handler: list::subjects_of_id, body: None, response: "Names",
    },
    Route {
        method: "GET", template: "/schemas/ids/{id}/versions", kind: Kind::Search,
        summary: "Lists the versions that use an id",
        query: &["subject", "deleted", "offset", "limit"],
        handler: list::versions_of_id, body: None, response: "SubjectVersions",
    },
    Route {
        method: "GET", template: "/schemas/guids/{guid}", kind: Kind::Read,
        summary: "Returns the schema with a GUID",
        query: &["format"],
        handler: read::by_guid, body: None, response: "Schema",
    },
    Route {
        method: "GET", template: "/schemas/guids/{guid}/ids", kind: Kind::Search,
        summary: "Lists the ids of a GUID in all contexts",
        query: &[],
        handler: list::ids_of_guid, body: None, response: "ContextIds",
    },
    Route {
        method: "GET", template: "/schemas/types", kind: Kind::Read,
        summary: "Lists the schema types",
        query: &[],
        handler: list::types, body: None, response: "Names",
    },
    Route {
        method: "GET", template: "/schemas", kind: Kind::Search,
        summary: "Lists up to 1,000 versions with their schemas",
        query: &["subjectPrefix", "aliases", "deleted", "latestOnly", "ruleType", "offset", "limit"],
        handler: list::schemas, body: None, response: "Versions",
    },
    Route {
        method: "GET", template: "/subjects", kind: Kind::Search,
        summary: "Lists the subjects",
        query: &["subjectPrefix", "deleted", "deletedOnly", "offset", "limit"],
        handler: list::subjects, body: None, response: "Names",
    },
    Route {
        method: "POST", template: "/subjects/{subject}/versions", kind: Kind::Write,
        summary: "Registers a schema, unless the subject already has it",
        query: &["normalize", "force", "format", "verbatim", "withinQuota"],
        handler: register::register, body: Some("Submission"), response: "Registered",
    },
    Route {
        method: "POST", template: "/subjects/{subject}", kind: Kind::Search,
        summary: "Finds the version of a subject that has a schema",
        query: &["normalize", "deleted", "format"],
        handler: register::look_up, body: Some("Submission"), response: "Version",
    },
    Route {
        method: "DELETE", template: "/subjects/{subject}", kind: Kind::Write,
        summary: "Deletes all versions of a subject",
        query: &["permanent"],
        handler: delete::subject, body: None, response: "Numbers",
    },
    Route {
        method: "GET", template: "/subjects/{subject}/metadata", kind: Kind::Search,
        summary: "Returns the newest version with the given metadata properties",
        query: &["key", "value", "deleted", "format"],
        handler: read::by_metadata, body: None, response: "Version",
    },
    Route {
        method: "GET", template: "/subjects/{subject}/versions", kind: Kind::Read,
        summary: "Lists the version numbers of a subject",
        query: &["deleted", "deletedOnly", "deletedAsNegative", "offset", "limit"],
        handler: list::versions, body: None, response: "Numbers",
    },
    Route {
        method: "GET", template: "/subjects/{subject}/versions/{version}", kind: Kind::Read,
        summary: "Returns a version",
        query: &["deleted", "format", "referenceFormat"],
        handler: read::version, body: None, response: "Version",
    },
    Route {
        method: "DELETE", template: "/subjects/{subject}/versions/{version}", kind: Kind::Write,
        summary: "Deletes a version",
        query: &["permanent"],
        handler: delete::version, body: None, response: "Number",
    },
    Route {
        method: "GET", template: "/subjects/{subject}/versions/{version}/schema", kind: Kind::Read,
        summary: "Returns the text of a version",
        query: &["deleted", "format"],
        handler: read::text_of_version, body: None, response: "Text",
    },
    Route {
        method: "GET", template: "/subjects/{subject}/versions/{version}/referencedby", kind: Kind::Search,
        summary: "Lists the ids of the schemas that refer to a version",
        query: &["deleted", "offset", "limit"],
        handler: list::referrers, body: None, response: "Numbers",
    },
    Route {
        method: "POST", template: "/compatibility/subjects/{subject}/versions", kind: Kind::Search,
        summary: "Checks a schema against the versions that the subject's level names",
        query: &["verbose"],
        handler: compatibility::with_subject, body: Some("Submission"), response: "Verdict",
    },
    Route {
        method: "POST", template: "/compatibility/subjects/{subject}/versions/{version}", kind: Kind::Search,
        summary: "Checks a schema against one version",
        query: &["verbose"],
        handler: compatibility::with_version, body: Some("Submission"), response: "Verdict",
    },
    Route {
        method: "GET", template: "/config", kind: Kind::Read,
        summary: "Returns the configuration of the default context",
        query: &["defaultToGlobal"],
        handler: configure::config, body: None, response: "Config",
    },
    Route {
        method: "PUT", template: "/config", kind: Kind::Write,
        summary: "Changes the configuration of the default context",
        query: &[],
        handler: configure::set_config, body: Some("ConfigUpdate"), response: "ConfigUpdate",
    },
    Route {
        method: "DELETE", template: "/config", kind: Kind::Write,
        summary: "Removes the configuration of the default context",
        query: &[],
        handler: configure::delete_config, body: None, response: "Config",
    },
    Route {
        method: "GET", template: "/config/{subject}", kind: Kind::Read,
        summary: "Returns the configuration of a subject or a context",
        query: &["defaultToGlobal"],
        handler: configure::config, body: None, response: "Config",
    },
    Route {
        method: "PUT", template: "/config/{subject}", kind: Kind::Write,
        summary: "Changes the configuration of a subject or a context",
        query: &["withinQuota"],
        handler: configure::set_config, body: Some("ConfigUpdate"), response: "ConfigUpdate",
    },
    Route {
        method: "DELETE", template: "/config/{subject}", kind: Kind::Write,
        summary: "Removes the configuration of a subject or a context",
        query: &[],
        handler: configure::delete_config, body: None, response: "Config",
    },
    Route {
        method: "GET", template: "/mode", kind: Kind::Read,
        summary: "Returns the mode of the default context",
        query: &["defaultToGlobal"],
        handler: configure::mode, body: None, response: "Mode",
    },
    Route {
        method: "PUT", template: "/mode", kind: Kind::Write,
        summary: "Sets the mode of the default context",
        query: &["force"],
        handler: configure::set_mode, body: Some("Mode"), response: "Mode",
    },
    Route {
        method: "DELETE", template: "/mode", kind: Kind::Write,
        summary: "Removes the mode of the default context",
        query: &["recursive"],
        handler: configure::delete_mode, body: None, response: "Mode",
    },
    Route {
        method: "GET", template: "/mode/{subject}", kind: Kind::Read,
        summary: "Returns the mode of a subject or a context",
        query: &["defaultToGlobal"],
        handler: configure::mode, body: None, response: "Mode",
    },
    Route {
        method: "PUT", template: "/mode/{subject}", kind: Kind::Write,
        summary: "Sets the mode of a subject or a context",
        query: &["force"],
        handler: configure::set_mode, body: Some("Mode"), response: "Mode",
    },
    Route {
        method: "DELETE", template: "/mode/{subject}", kind: Kind::Write,
        summary: "Removes the mode of a subject or a context",
        query: &["recursive"],
        handler: configure::delete_mode, body: None, response: "Mode",
    },
    Route {
        method: "GET", template: "/contexts", kind: Kind::Search,
        summary: "Lists the contexts",
        query: &["contextPrefix", "offset", "limit"],
        handler: list::contexts, body: None, response: "Names",
    },
    Route {
        method: "DELETE", template: "/contexts/{context}", kind: Kind::Write,
        summary: "Deletes an empty context",
        query: &[],
        handler: delete::context, body: None, response: "Nothing",
    },
    Route {
        method: "GET", template: "/associations/resources/{namespace}/{name}", kind: Kind::Search,
        summary: "Lists the subjects that Confluent's registry has associated with a topic",
        query: &["resourceType", "associationType", "lifecycle", "offset", "limit"],
        handler: list::associations, body: None, response: "Associations",
    },
    Route {
        method: "GET", template: "/v1/metadata/id", kind: Kind::Read,
        summary: "Returns the ids of the Kafka cluster and of the registry",
        query: &[],
        handler: read::cluster, body: None, response: "Cluster",
    },
    Route {
        method: "GET", template: "/v1/metadata/version", kind: Kind::Read,
        summary: "Returns the registry's version",
        query: &[],
        handler: read::release, body: None, response: "Release",
    },
    Route {
        method: "GET", template: "/master_available", kind: Kind::Public,
        summary: "Tells whether a leader is known",
        query: &[],
        handler: read::leader, body: None, response: "Leader",
    },
    Route {
        method: "GET", template: "/openapi", kind: Kind::Public,
        summary: "Returns this document",
        query: &[],
        handler: openapi::serve, body: None, response: "Object",
    },
];
