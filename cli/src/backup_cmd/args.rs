//! The command lines of `meridian backup` and `meridian restore`.

use backup::{
    BackupId, CreateOptions, OffloadRestoreOptions, PruneOptions, RegionOptions, Repository, RestoreOptions, S3Options,
    Selector,
};
use base::TenantName;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use client::access::ClientSettings;
use client::exit::Failure;
use object::{Addressing, Checksum};
use std::path::PathBuf;
use std::time::Duration;
use term::duration::seconds;
use term::flags::{ConnectionArgs, HEADING};
use term::format::OutputArgs;

#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
#[command(
    after_help = "Backups after the first are incremental.\n\nExamples:\n  meridian backup --to backups/east\n  \
meridian backup --to s3://safe/east --tenant acme\n  meridian backup list --from backups/east"
)]
pub(crate) struct BackupArgs {
    #[command(subcommand)]
    pub(super) command: Option<BackupCommand>,
    #[command(flatten)]
    pub(super) create: CreateArgs,
}

#[derive(Debug, clap::Subcommand)]
pub(super) enum BackupCommand {
    /// List the backups in a repository, oldest first
    List(ListArgs),
    /// Read a whole backup and verify every checksum; no region is contacted
    Verify(VerifyArgs),
    /// Delete old backups, and the segments that no other backup needs
    Prune(PruneArgs),
}

#[derive(Debug, clap::Args)]
pub(super) struct CreateArgs {
    /// Backup repository: a directory, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "REPOSITORY", required = true)]
    pub(super) to: Option<String>,
    /// Back up only this tenant [default: the whole region]
    #[arg(long, value_parser = TenantName::parse)]
    pub(super) tenant: Option<TenantName>,
    /// Back up only the settings of TENANT, TENANT/NAMESPACE or TENANT/NAMESPACE/TOPIC; may be repeated
    #[arg(long, value_name = "NAME", value_parser = Selector::parse)]
    pub(super) without: Vec<Selector>,
    /// Copy every message, including those already in the last backup
    #[arg(long)]
    pub(super) full: bool,
    /// Exit with code 1 if the backup lacks messages or state; it is kept all the same
    #[arg(long)]
    pub(super) fail_on_missing: bool,
    #[command(flatten)]
    pub(super) output: OutputArgs,
    #[command(flatten)]
    pub(super) region: RegionArgs,
    #[command(flatten)]
    pub(super) s3: S3Args,
}

#[derive(Debug, clap::Args)]
pub(super) struct ListArgs {
    #[command(flatten)]
    pub(super) output: OutputArgs,
    #[command(flatten)]
    pub(super) source: SourceArgs,
}

#[derive(Debug, clap::Args)]
pub(super) struct VerifyArgs {
    /// Verify only this backup [default: all]
    #[arg(long, value_name = "ID", value_parser = BackupId::parse)]
    pub(super) backup: Option<BackupId>,
    #[command(flatten)]
    pub(super) output: OutputArgs,
    #[command(flatten)]
    pub(super) source: SourceArgs,
}

#[derive(Debug, clap::Args)]
pub(super) struct PruneArgs {
    /// Number of newest backups to keep, for the region and for each tenant
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) keep: u32,
    /// Also keep backups younger than this: 12h, 30d
    #[arg(long, value_name = "DURATION", value_parser = seconds, default_value = "0s", hide_default_value = true)]
    pub(super) keep_within: Duration,
    /// Treat a running backup as dead after this long without a heartbeat
    #[arg(long, value_name = "DURATION", value_parser = seconds, default_value = "10m")]
    pub(super) dead_after: Duration,
    /// Show what would be deleted, and delete nothing
    #[arg(long)]
    pub(super) dry_run: bool,
    #[command(flatten)]
    pub(super) output: OutputArgs,
    #[command(flatten)]
    pub(super) source: SourceArgs,
}

#[derive(Debug, clap::Args)]
#[command(
    after_help = "To resume an interrupted restore, run it again.\n\nExamples:\n  meridian restore --from backups/east\n  \
meridian restore --from backups/east --tenant acme --into acme-copy --at 2h\n  \
meridian restore --from-offload s3://cold/meridian --source-region east --dry-run"
)]
pub(crate) struct RestoreArgs {
    /// The backup to restore, from `backup list` [default: the newest]
    #[arg(long, value_name = "ID", value_parser = BackupId::parse, conflicts_with = "at")]
    pub(super) backup: Option<BackupId>,
    /// Restore to a point in time: 2026-06-28T16:53:08Z, Unix milliseconds, or 2h for two hours ago
    #[arg(long, value_name = "TIME", value_parser = backup::parse_time)]
    pub(super) at: Option<u64>,
    /// Restore only this tenant [default: all]
    #[arg(long, value_parser = TenantName::parse)]
    pub(super) tenant: Option<TenantName>,
    /// Only TENANT/NAMESPACE or TENANT/NAMESPACE/TOPIC, as named in the backup; may be repeated
    #[arg(long, value_name = "NAME", value_parser = Selector::parse)]
    pub(super) only: Vec<Selector>,
    /// Restore the tenant under this name
    #[arg(long, value_name = "TENANT", value_parser = TenantName::parse)]
    pub(super) into: Option<TenantName>,
    /// Which settings win if a tenant, namespace or resource group exists with different ones [default: nothing is restored]
    #[arg(long, value_name = "WHICH", ignore_case = true)]
    pub(super) existing: Option<Existing>,
    /// Keep replication enabled: other regions receive the restored messages as new ones
    #[arg(long)]
    pub(super) replicate: bool,
    /// Allow restoring a tenant that was encrypted at rest without encryption
    #[arg(long, alias = "in-clear")]
    pub(super) allow_unencrypted: bool,
    /// Show what would be restored, and change nothing
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Change nothing, and compare the region with what these flags restore
    #[arg(long, conflicts_with = "dry_run")]
    pub(super) verify: bool,
    /// Exit with code 1 if messages or state cannot be restored; the rest is restored all the same
    #[arg(long)]
    pub(super) fail_on_missing: bool,
    #[command(flatten)]
    pub(super) output: OutputArgs,
    /// Backup repository: a directory, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "REPOSITORY", required_unless_present = "from_offload")]
    pub(super) from: Option<String>,
    #[command(flatten)]
    pub(super) offload: OffloadArgs,
    #[command(flatten)]
    pub(super) s3: S3Args,
    #[command(flatten)]
    pub(super) region: RegionArgs,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Tiered storage")]
#[group(conflicts_with_all = ["from", "backup", "at", "into", "existing", "replicate", "allow_unencrypted", "verify"])]
pub(super) struct OffloadArgs {
    /// Attach what a lost region has offloaded, instead of a backup: a directory, or s3://, gs:// or az://BUCKET/PREFIX; repeat it for each store
    #[arg(long, value_name = "STORE")]
    pub(super) from_offload: Vec<String>,
    /// The lost region's name [default: the only one in the store]
    #[arg(long, value_name = "NAME")]
    source_region: Option<String>,
    /// Leave out ledgers that were closed before this time: 2026-06-28T16:53:08Z, Unix milliseconds, or 30d for 30 days ago
    #[arg(long, value_name = "TIME", value_parser = backup::parse_time)]
    since: Option<u64>,
    /// Delete the objects when their messages are deleted here; only if the source region is gone for good
    #[arg(long)]
    take_ownership: bool,
    /// Keep a topic's retention even if it deletes restored messages [default: make it unlimited]
    #[arg(long)]
    keep_retention: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Existing {
    /// The region's settings
    Keep,
    /// The backup's settings
    Replace,
}

/// The repository to read backups from.
#[derive(Debug, clap::Args)]
pub(super) struct SourceArgs {
    /// Backup repository: a directory, or s3://BUCKET/PREFIX
    #[arg(long, value_name = "REPOSITORY")]
    pub(super) from: String,
    #[command(flatten)]
    pub(super) s3: S3Args,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Transfer")]
pub(super) struct RegionArgs {
    /// Address of the admin API, http://host:port[,host:port] [env: MERIDIAN_ADMIN_URL] [default: http://127.0.0.1:8080]
    #[arg(long, help_heading = HEADING, value_name = "URL")]
    pub(super) admin_url: Option<String>,
    /// Service URL of a proxy for message traffic [default: the owner of each topic, by lookup]
    #[arg(long, help_heading = HEADING, value_name = "URL")]
    pub(super) service_url: Option<String>,
    /// Number of topics processed concurrently
    #[arg(long, value_name = "N", default_value_t = 8, value_parser = clap::value_parser!(u8).range(1..=64))]
    pub(super) jobs: u8,
    /// Read as an ordinary consumer: the tenants' dispatch rates and limits apply, and they are billed
    #[arg(long)]
    pub(super) apply_tenant_limits: bool,
    #[command(flatten)]
    pub(super) connection: ConnectionArgs,
}

#[derive(Debug, clap::Args)]
#[command(next_help_heading = "S3")]
pub(super) struct S3Args {
    /// Address of the S3 service, http(s)://host:port [default: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, else Amazon's for the region]
    #[arg(long, value_name = "URL")]
    pub(super) s3_endpoint: Option<String>,
    /// The bucket's region [default: AWS_REGION, AWS_DEFAULT_REGION]
    #[arg(long, value_name = "NAME")]
    pub(super) s3_region: Option<String>,
    /// The id of an access key [default: AWS_ACCESS_KEY_ID, with AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN]
    #[arg(long, value_name = "ID", requires = "s3_secret_file")]
    pub(super) s3_access_key_id: Option<String>,
    /// File with the secret of that key
    #[arg(long, value_name = "FILE", requires = "s3_access_key_id")]
    pub(super) s3_secret_file: Option<PathBuf>,
    /// CA certificates for verifying the endpoint [default: AWS_CA_BUNDLE, else the system trust store]
    #[arg(long, value_name = "FILE")]
    pub(super) s3_trust_certs: Option<PathBuf>,
    /// Without a key or web identity, get credentials from the metadata service of this EC2 instance, ECS task or EKS pod
    #[arg(long)]
    pub(super) s3_instance_credentials: bool,
    /// Whether the bucket's name is in the path or the host name [default: virtual at Amazon, path with an endpoint]
    #[arg(long, value_name = "STYLE", value_parser = addressing())]
    pub(super) s3_addressing: Option<Addressing>,
    /// The checksum header of uploads
    #[arg(long, value_name = "KIND", value_parser = checksum(), default_value = "sha256")]
    pub(super) s3_checksum: Checksum,
    /// Server-side encryption of uploads [default: the bucket's]
    #[arg(long, value_name = "KIND", value_parser = ["AES256", "aws:kms", "aws:kms:dsse"])]
    pub(super) s3_sse: Option<String>,
    /// The KMS key for server-side encryption; implies --s3-sse aws:kms
    #[arg(long, value_name = "ID")]
    pub(super) s3_sse_kms_key_id: Option<String>,
    /// How long a request is retried after timeouts, throttling and server errors
    #[arg(long, value_name = "DURATION", value_parser = seconds, default_value = "5m")]
    pub(super) s3_retry_for: Duration,
}

impl CreateArgs {
    pub(super) fn options(&self) -> CreateOptions {
        CreateOptions { tenant: self.tenant.clone(), without: self.without.clone(), full: self.full }
    }
}

impl PruneArgs {
    pub(super) fn options(&self) -> PruneOptions {
        let Self { keep, keep_within, dead_after, dry_run, .. } = *self;
        PruneOptions { keep, keep_within, dead_after, dry_run }
    }
}

impl RestoreArgs {
    pub(super) fn offload_options(&self) -> Result<OffloadRestoreOptions, Failure> {
        let OffloadArgs { since, take_ownership, keep_retention, .. } = self.offload;
        if take_ownership && self.only.iter().any(|part| matches!(part, Selector::Topic(_))) {
            let reason = "--take-ownership needs whole namespaces in --only, because their topics share objects";
            return Err(Failure::usage(reason));
        }
        if let Some(part) = self.only.iter().find(|part| self.tenant.as_ref().is_some_and(|own| own != part.tenant())) {
            return Err(Failure::usage(format!("--only {part} is not in the tenant that --tenant names")));
        }
        let tenant = self.tenant.clone().filter(|_| self.only.is_empty()).map(Selector::Tenant);
        let (only, source_region) =
            (self.only.iter().cloned().chain(tenant).collect(), self.offload.source_region.clone());
        Ok(OffloadRestoreOptions { source_region, only, since, take_ownership, keep_retention, dry_run: self.dry_run })
    }

    pub(super) fn options(&self) -> RestoreOptions {
        RestoreOptions {
            backup: self.backup.clone(),
            at: self.at,
            tenant: self.tenant.clone(),
            only: self.only.clone(),
            into: self.into.clone(),
            existing: self.existing.map(|existing| match existing {
                Existing::Keep => backup::Existing::Keep,
                Existing::Replace => backup::Existing::Replace,
            }),
            replicate: self.replicate,
            unencrypted: self.allow_unencrypted,
            dry_run: self.dry_run,
            verify: self.verify,
        }
    }
}

impl SourceArgs {
    pub(super) fn repository(&self) -> Repository {
        self.s3.repository(&self.from)
    }
}

impl RegionArgs {
    pub(super) fn options(&self) -> RegionOptions {
        let flags = ClientSettings { admin_url: self.admin_url.clone(), ..ClientSettings::default() };
        RegionOptions {
            connection: self.connection.overrides(flags),
            proxy_url: self.service_url.clone(),
            jobs: self.jobs,
            apply_tenant_limits: self.apply_tenant_limits,
        }
    }
}

impl S3Args {
    pub(super) fn repository(&self, location: &str) -> Repository {
        let s3 = S3Options {
            endpoint: self.s3_endpoint.clone(),
            region: self.s3_region.clone(),
            access_key_id: self.s3_access_key_id.clone(),
            secret_file: self.s3_secret_file.clone(),
            trust_certs: self.s3_trust_certs.clone(),
            instance_credentials: self.s3_instance_credentials,
            addressing: self.s3_addressing,
            checksum: self.s3_checksum,
            sse: self.s3_sse.clone(),
            sse_kms_key_id: self.s3_sse_kms_key_id.clone(),
            retry_for: self.s3_retry_for,
        };
        Repository { location: location.to_owned(), s3 }
    }
}

fn addressing() -> impl TypedValueParser<Value = Addressing> {
    PossibleValuesParser::new(["path", "virtual"])
        .map(|style| if style == "path" { Addressing::Path } else { Addressing::VirtualHosted })
}

fn checksum() -> impl TypedValueParser<Value = Checksum> {
    PossibleValuesParser::new(["sha256", "crc64nvme", "off"]).map(|kind| match kind.as_str() {
        "sha256" => Checksum::Sha256,
        "crc64nvme" => Checksum::Crc64Nvme,
        _ => Checksum::Off,
    })
}
