//! Routes of the schema registry. The server inserts the namespace that a login selects.

use crate::table::Route;

macro_rules! serve {
    ($endpoint:ident) => {
        |context, call| crate::schema_registry::serve(context, call, crate::registry::Endpoint::$endpoint)
    };
}

pub(super) const SCHEMA_REGISTRY: &[Route] = rows! { "schema-registry/namespaces/:tenant/:namespace";
    Get "" (Namespace ReadRegistry) serve!(Root);
    Get "/contexts" (Namespace ReadRegistry) serve!(Contexts);
    Get "/schemas" (Namespace ListTopics) serve!(Schemas);
    Get "/schemas/types" (Namespace ReadRegistry) serve!(Types);
    Get "/schemas/guids/:id" (Namespace ReadRegistry) serve!(ById);
    Get "/schemas/ids/:id" (Namespace ReadRegistry) serve!(ById);
    Get "/schemas/ids/:id/schema" (Namespace ReadRegistry) serve!(TextById);
    Get "/schemas/ids/:id/subjects" (Namespace ListTopics) serve!(SubjectsById);
    Get "/schemas/ids/:id/versions" (Namespace ListTopics) serve!(VersionsById);
    Get "/subjects" (Namespace ListTopics) serve!(Subjects);
    Post "/subjects/:subject" (Subject GetSchema) serve!(Lookup);
    Delete "/subjects/:subject" (Namespace ManageRegistry) serve!(DeleteSubject);
    Get "/subjects/:subject/versions" (Subject GetSchema) serve!(Versions);
    Post "/subjects/:subject/versions" (Subject PutSchema) serve!(Register);
    Get "/subjects/:subject/versions/:version" (Subject GetSchema) serve!(Version);
    Delete "/subjects/:subject/versions/:version" (Namespace ManageRegistry) serve!(DeleteVersion);
    Get "/subjects/:subject/versions/:version/schema" (Subject GetSchema) serve!(VersionText);
    Get "/subjects/:subject/versions/:version/referencedby" (Namespace ListTopics) serve!(ReferencedBy);
    Post "/compatibility/subjects/:subject/versions" (Subject GetSchema) serve!(Compatibility);
    Post "/compatibility/subjects/:subject/versions/:version" (Subject GetSchema) serve!(Compatibility);
    Get "/config" (Namespace ReadRegistry) serve!(GetConfig);
    Put "/config" (Namespace ManageRegistry) serve!(SetConfig);
    Delete "/config" (Namespace ManageRegistry) serve!(DeleteConfig);
    Get "/config/:subject" (Subject GetSchema) serve!(GetConfig);
    Put "/config/:subject" (Namespace ManageRegistry) serve!(SetConfig);
    Delete "/config/:subject" (Namespace ManageRegistry) serve!(DeleteConfig);
    Get "/mode" (Namespace ReadRegistry) serve!(GetMode);
    Put "/mode" (Namespace ManageRegistry) serve!(SetMode);
    Delete "/mode" (Namespace ManageRegistry) serve!(DeleteMode);
    Get "/mode/:subject" (Subject GetSchema) serve!(GetMode);
    Put "/mode/:subject" (Namespace ManageRegistry) serve!(SetMode);
    Delete "/mode/:subject" (Namespace ManageRegistry) serve!(DeleteMode);
    Get "/records" (Namespace ManageRegistry) serve!(Export);
    Post "/records" (Namespace ManageRegistry) serve!(Import);
};
