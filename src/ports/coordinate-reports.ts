/** What an agent and the leader agree on, so that the agent can report its network coordinate rarely. */

/**
 * In a request, it asks the leader to keep the coordinate for its later comparisons. The reply has it if the leader does,
 * and the catalog has a coordinate of that node.
 */
export const keptCoordinateHeader = 'X-Proconsul-Keep-Coordinate'

/** How long the leader keeps a report. */
export const keptCoordinateMs = 40 * 60_000
