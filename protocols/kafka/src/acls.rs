//! Kafka's ACL requests, which are refused as by a Kafka broker without an authorizer.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_acls_response::AclCreationResult;
use kafka_protocol::messages::delete_acls_response::DeleteAclsFilterResult;
use kafka_protocol::messages::{
    CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse, DescribeAclsResponse,
};
use kafka_protocol::protocol::StrBytes;

const MESSAGE: Option<StrBytes> =
    Some(StrBytes::from_static_str("ACLs are not supported; use `meridian admin namespaces grant-permission`"));

fn code() -> i16 {
    ResponseError::SecurityDisabled.code()
}

pub(crate) fn describe() -> DescribeAclsResponse {
    DescribeAclsResponse::default().with_error_code(code()).with_error_message(MESSAGE)
}

pub(crate) fn create(request: &CreateAclsRequest) -> CreateAclsResponse {
    let result = AclCreationResult::default().with_error_code(code()).with_error_message(MESSAGE);
    CreateAclsResponse::default().with_results(vec![result; request.creations.len()])
}

pub(crate) fn delete(request: &DeleteAclsRequest) -> DeleteAclsResponse {
    let result = DeleteAclsFilterResult::default().with_error_code(code()).with_error_message(MESSAGE);
    DeleteAclsResponse::default().with_filter_results(vec![result; request.filters.len()])
}
