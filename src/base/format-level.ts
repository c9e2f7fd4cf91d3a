/**
 * Each release has a format level, a single number for everything that it writes for other servers, to disk
 * or over the network. Release 0.1.0 has level 1. A release that adds a log command, a snapshot record or a
 * message layout increases `newestLevel`, at most once. See "Format levels" in src/state/DESIGN.md.
 */
export const firstLevel = 1
export const newestLevel = 5
