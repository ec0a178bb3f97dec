//! Sets of entry formats, and the data format version that introduces each format.

use wire::stored::EntryFormat;

/// The data format that a node writes until its operator raises it. Its entries are readable by every earlier version.
pub const DATA_FORMAT_DEFAULT: u32 = 4;
/// The highest data format that an operator can set.
pub const DATA_FORMAT_MAX: u32 = 5;
/// The newest data format of this build. It needs no setting: only topics that use its features have its structures.
pub const DATA_FORMAT_NEWEST: u32 = 22;

/// The formats other than Pulsar's, each with the first data format that may store it.
const INTRODUCED: [(EntryFormat, u32); 2] = [(EntryFormat::Plain, 5), (EntryFormat::Kafka, 8)];

/// A set of the formats that this build knows. It always has Pulsar's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FormatSet(u16);

impl FormatSet {
    /// The formats that every version stores.
    pub const PULSAR: Self = Self(1 << EntryFormat::Pulsar.number());

    /// The formats that may be stored under this data format.
    pub fn of_data_format(version: u32) -> Self {
        INTRODUCED.into_iter().filter(|(_, since)| *since <= version).map(|(format, _)| format).collect()
    }

    /// The formats of a region, from the lowest `data_format` setting and the lowest newest format of its nodes. Formats above
    /// [`DATA_FORMAT_MAX`] need no setting.
    pub fn of_region(setting: u32, newest: u32) -> Self {
        let is_enabled = |since: u32| since <= if since <= DATA_FORMAT_MAX { setting } else { newest };
        INTRODUCED.into_iter().filter(|(_, since)| is_enabled(*since)).map(|(format, _)| format).collect()
    }

    pub fn contains(self, format: EntryFormat) -> bool {
        self.0 & bit(format) != 0
    }

    pub fn iter(self) -> impl Iterator<Item = EntryFormat> {
        let known = [EntryFormat::Pulsar].into_iter().chain(INTRODUCED.map(|(format, _)| format));
        known.filter(move |format| self.contains(*format))
    }
}

/// Unknown formats are left out.
impl FromIterator<EntryFormat> for FormatSet {
    fn from_iter<I: IntoIterator<Item = EntryFormat>>(formats: I) -> Self {
        Self(formats.into_iter().fold(Self::PULSAR.0, |bits, format| bits | bit(format)))
    }
}

fn bit(format: EntryFormat) -> u16 {
    match format {
        EntryFormat::Unknown(_) => 0,
        known => 1 << known.number(),
    }
}
