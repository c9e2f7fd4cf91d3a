/**
 * Each release has a format level, a single number for everything that it writes for other servers, to disk
 * or over the network. Release 0.1.0 has level 1. A release that adds a log command, a snapshot record or a
 * message layout increases `newestLevel`, at most once. See "Format levels" in src/state/DESIGN.md.
 */
export const firstLevel = 1
/** This release reads every level, but writes only from this one on. A leader first raises older data to it. */
export const floorLevel = 10
/**
 * What this release adds. Until a cluster has this level, its servers may run 0.11.0, or return to it. Every use of
 * this name can be deleted when the floor rises. "Level 11" in src/state/FORMATS.md lists what else serves only that.
 */
export const level11 = 11
export const newestLevel: number = level11
