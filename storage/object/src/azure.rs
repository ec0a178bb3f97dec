//! Azure Blob: the account, its endpoint and credentials, and deletion.

use crate::Error;
use crate::config::parse_url;
use crate::transport::Transport;
use bytes::Bytes;
use net::http_client::http::Request;
use object_store::RetryConfig;
use object_store::azure::{AzureAuthorizer, AzureConfigKey as Key, MicrosoftAzure, MicrosoftAzureBuilder};
use object_store::client::HttpRequestBody;
use object_store::path::Path;
use url::Url;

/// Each credential's field in a connection string, and its variables. Without any, the managed identity is used.
const CREDENTIALS: [(Key, &str, &[&str]); 8] = [
    (Key::AccessKey, "AccountKey", &["AZURE_STORAGE_ACCESS_KEY", "AZURE_STORAGE_ACCOUNT_KEY", "AZURE_STORAGE_KEY"]),
    (Key::SasKey, "SharedAccessSignature", &["AZURE_STORAGE_SAS_TOKEN"]),
    (Key::ClientId, "", &["AZURE_CLIENT_ID"]),
    (Key::ClientSecret, "", &["AZURE_CLIENT_SECRET"]),
    (Key::AuthorityId, "", &["AZURE_TENANT_ID"]),
    (Key::FederatedTokenFile, "", &["AZURE_FEDERATED_TOKEN_FILE"]),
    (Key::AuthorityHost, "", &["AZURE_AUTHORITY_HOST"]),
    (Key::MsiEndpoint, "", &["IDENTITY_ENDPOINT"]),
];

/// A storage account.
#[derive(Clone)]
pub(crate) struct Account {
    pub(crate) name: String,
    url: Url,
    builder: MicrosoftAzureBuilder,
}

pub(crate) struct Container {
    pub(crate) store: MicrosoftAzure,
    account: String,
    url: Url,
}

impl Account {
    pub(crate) fn discover(endpoint: Option<&str>, variable: &impl Fn(&str) -> Option<String>) -> Result<Self, Error> {
        let connection = variable("AZURE_STORAGE_CONNECTION_STRING").unwrap_or_default();
        let find = |field: &str, variables: &[&str]| {
            let mut fields = connection.split(';').filter_map(|pair| pair.trim().split_once('='));
            let listed = fields.find(|(name, _)| name.eq_ignore_ascii_case(field)).map(|(_, value)| value.to_owned());
            variables.iter().find_map(|name| variable(name)).or(listed)
        };
        let name = find("AccountName", &["AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_ACCOUNT_NAME"]);
        let name = name.filter(|name| name.bytes().all(|byte| byte.is_ascii_alphanumeric())).ok_or_else(|| {
            Error::Config("set AZURE_STORAGE_ACCOUNT to the storage account's name, of letters and digits".to_owned())
        })?;
        let suffix = find("EndpointSuffix", &[]).unwrap_or_else(|| "core.windows.net".to_owned());
        let endpoint = endpoint.map(str::to_owned).or_else(|| find("BlobEndpoint", &[]));
        let mut url = parse_url("Azure Blob", &endpoint.unwrap_or_else(|| format!("https://{name}.blob.{suffix}")))?;
        // Without a domain of its own, as in an emulator, the account is the first segment of the path.
        let is_in_path = url.path() == "/" && url.domain().is_none_or(|domain| !domain.contains('.'));
        let path = if is_in_path { name.clone() } else { url.path().trim_end_matches('/').to_owned() };
        url.set_path(&path);
        let mut builder = MicrosoftAzureBuilder::new()
            .with_account(&name)
            .with_endpoint(url.to_string())
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() });
        for (key, field, variables) in CREDENTIALS {
            let Some(value) = find(field, variables) else { continue };
            let is_url = matches!(key, Key::AuthorityHost | Key::MsiEndpoint);
            let value =
                if is_url { parse_url(variables[0], &value)?.as_str().trim_end_matches('/').to_owned() } else { value };
            builder = builder.with_config(key, value);
        }
        Ok(Self { name, url, builder })
    }

    pub(crate) fn container(&self, name: &str, transport: Transport) -> Result<Container, Error> {
        let store = self.builder.clone().with_container_name(name).with_http_connector(transport).build();
        // The cause quotes a part of the key.
        let malformed =
            |_| Error::Config("the Azure account key is not Base64, or the SAS token is malformed".to_owned());
        Ok(Container { store: store.map_err(malformed)?, account: self.name.clone(), url: below(&self.url, name) })
    }
}

impl Container {
    /// `object_store` deletes only in batches, whose responses hide error codes from the transport.
    pub(crate) async fn delete(&self, path: &Path, transport: &Transport) -> Result<(), Error> {
        let request = Request::delete(below(&self.url, path.as_ref()).as_str()).body(HttpRequestBody::empty());
        let mut request = request.map_err(|error| Error::Config(error.to_string()))?;
        let credential = self.store.credentials().get_credential().await?;
        AzureAuthorizer::new(&credential, &self.account).try_authorize(&mut request)?;
        transport.send(request.map(|_| Bytes::new())).await.map(drop)
    }
}

fn below(url: &Url, path: &str) -> Url {
    let mut url = url.clone();
    if let Ok(mut segments) = url.path_segments_mut() {
        segments.pop_if_empty().extend(path.split('/'));
    }
    url
}
