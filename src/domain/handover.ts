/** A stopping server continues to vote for at most this long, while the leader changes the group. */
export const handoverMsMax = 15_000
