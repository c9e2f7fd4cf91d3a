/** A server that was told to stop goes on voting for at most this long, while the leader changes the group. */
export const handoverMsMax = 15_000
