//! Tests of the participant.
