/** The failures of a run that come from the host. */

export class BusyLoop extends Error {
  override readonly name = 'BusyLoop'
}

export class NotSimulated extends Error {
  override readonly name = 'NotSimulated'
}
