//! The settings of the three connectors.

use crate::framework::Presence::{Default, Optional, Required};
use crate::framework::SettingType::{Choice, Flag, Number, Secret, Text};
use crate::framework::{Error, Presence, Setting, SettingType, Settings};
use serde::de::DeserializeOwned;

const fn setting(name: &'static str, kind: SettingType, presence: Presence, help: &'static str) -> Setting {
    Setting { name, kind, presence, help }
}

pub(crate) const SOURCE: &[Setting] = &[
    setting("inputDirectory", Text, Required, "A granted directory"),
    setting("fileFilter", Text, Default("[^.].*"), "A regular expression for whole file names"),
    setting("format", Choice(&["lines", "json", "csv"]), Default("lines"), "The format of the files"),
    setting("encoding", Text, Default("utf-8"), "Of files without a byte-order mark"),
    setting("delimiter", Text, Optional, "Of CSV: one character, or tab. By default it is detected"),
    setting("quoting", Choice(&["double", "none"]), Optional, "Of CSV: whether double quotes enclose fields"),
    setting("escape", Choice(&["backslash", "none"]), Optional, "Of CSV: whether a backslash starts an escape"),
    setting("emptyRows", Choice(&["keep", "skip"]), Optional, "Of CSV: what to do with rows of empty fields"),
    setting("skipLines", Number(0, 1000), Default("0"), "Non-empty lines to ignore at the start of each file"),
    setting("keyField", Text, Optional, "The field or column that becomes the message's key"),
    setting("pollingInterval", Number(10, 3_600_000), Default("500"), "Milliseconds between scans"),
    setting(
        "lastLineTimeoutMs",
        Number(0, 86_400_000),
        Default("5000"),
        "When a line without an end is published; 0 is never",
    ),
];

const FORMATS: SettingType = Choice(&["lines", "json", "parquet"]);
const METADATA: Setting =
    setting("withMetadata", Flag, Default("false"), "Adds each message's key, ID, time and properties");
const MESSAGES: Setting = setting("batchSize", Number(1, 1_000_000), Default("100000"), "The most messages in a batch");
const BYTES: Setting =
    setting("maxBatchBytes", Number(1024, 64 << 20), Default("16777216"), "The most bytes in a batch");
const LINGER: Setting =
    setting("batchTimeMs", Number(0, 3_600_000), Default("10000"), "The longest wait for a full batch");

pub(crate) const FILE_SINK: &[Setting] = &[
    setting("directory", Text, Required, "A granted directory"),
    setting("format", FORMATS, Default("lines"), "The format of the files"),
    METADATA,
    MESSAGES,
    BYTES,
    LINGER,
];

pub(crate) const OBJECT_SINK: &[Setting] = &[
    setting("bucket", Text, Required, "The bucket"),
    setting("pathPrefix", Text, Optional, "The directory in the bucket"),
    setting("endpoint", Text, Optional, "The store's URL; by default Amazon's for the region"),
    setting("region", Text, Default("us-east-1"), "The bucket's region"),
    setting("accessKeyId", Secret, Required, "The access key's ID"),
    setting("secretAccessKey", Secret, Required, "The access key"),
    setting("sessionToken", Secret, Optional, "For temporary keys"),
    setting("tlsTrustCerts", Text, Optional, "The trusted CAs, as PEM"),
    setting("checksum", Choice(&["sha256", "crc64nvme", "off"]), Optional, "By default sha256 at Amazon, else off"),
    setting("sse", Choice(object::Encryption::ALGORITHMS), Optional, "Server-side encryption; by default the bucket's"),
    setting("sseKmsKeyId", Text, Optional, "The KMS key; implies aws:kms"),
    setting("formatType", FORMATS, Default("json"), "The format of the objects"),
    METADATA,
    MESSAGES,
    BYTES,
    LINGER,
];

pub(crate) fn parse<T: DeserializeOwned>(settings: &Settings) -> Result<T, Error> {
    T::deserialize(settings).map_err(Error::new)
}
