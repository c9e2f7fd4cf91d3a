/**
 * Each release has a format level, a single number for everything that it writes for other servers, to disk
 * or over the network. Release 0.1.0 has level 1. A release that adds a log command, a snapshot record or a
 * message layout increases `newestLevel`, at most once. See "Format levels" in src/state/DESIGN.md.
 */
export const firstLevel = 1
/** This release reads every level, but writes only from this one on. A leader first raises older data to it. */
export const floorLevel = 11
/**
 * What this release adds. Until a cluster has this level, its servers may run the last release, or return to it.
 * Use this name only for code that serves that upgrade, so that the next release can delete every use. A rule that
 * decides what a log entry or a snapshot means belongs in src/state/rule-levels.ts instead, and stays for good.
 */
export const level12 = 12
export const newestLevel: number = level12
