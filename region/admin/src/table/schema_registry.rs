//! Routes of the schema registry. The server inserts the namespace that a login selects.

use crate::table::Route;

macro_rules! serve {
    ($endpoint:ident) => {
        |context, call| crate::schema_registry::serve(context, call, crate::registry::Endpoint::$endpoint)
    };
}

pub(super) const SCHEMA_REGISTRY: &[Route] = rows! { "schema-registry/namespaces/:tenant/:namespace";
    Get "" (Namespace ReadRegistry) serve!(Root) => "Get the registry's root";
    Get "/contexts" (Namespace ReadRegistry) serve!(Contexts) => "List the contexts";
    Get "/schemas" (Namespace ListTopics) serve!(Schemas) => "List the schemas";
    Get "/schemas/types" (Namespace ReadRegistry) serve!(Types) => "List the schema types";
    Get "/schemas/guids/:id" (Namespace ReadRegistry) serve!(ById) => "Get a schema by GUID";
    Get "/schemas/ids/:id" (Namespace ReadRegistry) serve!(ById) => "Get a schema by id";
    Get "/schemas/ids/:id/schema" (Namespace ReadRegistry) serve!(TextById) => "Get a schema's text by id";
    Get "/schemas/ids/:id/subjects" (Namespace ListTopics) serve!(SubjectsById) => "List the subjects of a schema";
    Get "/schemas/ids/:id/versions" (Namespace ListTopics) serve!(VersionsById) => "List the subjects and versions of a schema";
    Get "/subjects" (Namespace ListTopics) serve!(Subjects) => "List the subjects";
    Post "/subjects/:subject" (Subject GetSchema) serve!(Lookup) => "Find a schema in a subject";
    Delete "/subjects/:subject" (Namespace ManageRegistry) serve!(DeleteSubject) => "Delete a subject";
    Get "/subjects/:subject/versions" (Subject GetSchema) serve!(Versions) => "List a subject's versions";
    Post "/subjects/:subject/versions" (Subject PutSchema) serve!(Register) => "Register a schema";
    Get "/subjects/:subject/versions/:version" (Subject GetSchema) serve!(Version) => "Get a version of a subject";
    Delete "/subjects/:subject/versions/:version" (Namespace ManageRegistry) serve!(DeleteVersion) => "Delete a version of a subject";
    Get "/subjects/:subject/versions/:version/schema" (Subject GetSchema) serve!(VersionText) => "Get the text of a version";
    Get "/subjects/:subject/versions/:version/referencedby" (Namespace ListTopics) serve!(ReferencedBy) => "List the schemas that refer to a version";
    Post "/compatibility/subjects/:subject/versions" (Subject GetSchema) serve!(Compatibility) => "Check a schema against a subject";
    Post "/compatibility/subjects/:subject/versions/:version" (Subject GetSchema) serve!(Compatibility) => "Check a schema against a version";
    Get "/config" (Namespace ReadRegistry) serve!(GetConfig) => "Get the compatibility level";
    Put "/config" (Namespace ManageRegistry) serve!(SetConfig) => "Set the compatibility level";
    Delete "/config" (Namespace ManageRegistry) serve!(DeleteConfig) => "Reset the compatibility level";
    Get "/config/:subject" (Subject GetSchema) serve!(GetConfig) => "Get a subject's compatibility level";
    Put "/config/:subject" (Namespace ManageRegistry) serve!(SetConfig) => "Set a subject's compatibility level";
    Delete "/config/:subject" (Namespace ManageRegistry) serve!(DeleteConfig) => "Reset a subject's compatibility level";
    Get "/mode" (Namespace ReadRegistry) serve!(GetMode) => "Get the mode";
    Put "/mode" (Namespace ManageRegistry) serve!(SetMode) => "Set the mode";
    Delete "/mode" (Namespace ManageRegistry) serve!(DeleteMode) => "Reset the mode";
    Get "/mode/:subject" (Subject GetSchema) serve!(GetMode) => "Get a subject's mode";
    Put "/mode/:subject" (Namespace ManageRegistry) serve!(SetMode) => "Set a subject's mode";
    Delete "/mode/:subject" (Namespace ManageRegistry) serve!(DeleteMode) => "Reset a subject's mode";
    Get "/records" (Namespace ManageRegistry) serve!(Export) => "Export the registry";
    Post "/records" (Namespace ManageRegistry) serve!(Import) => "Import missing versions and settings";
};
