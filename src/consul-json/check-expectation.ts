/** Validates what an HTTP check expects of the response, for checks of agents and of external nodes. */
const passingStatusesMax = 100
const bodyContainsBytesMax = 1_024

export interface Expectation {
  readonly HTTP: string
  readonly Method: string
  readonly PassingStatuses: readonly number[]
  readonly BodyContains: string
}

export function expectationFault(body: Expectation): string | undefined {
  const { PassingStatuses: statuses, BodyContains: wanted } = body
  if (statuses.length === 0 && wanted === '') return undefined
  if (body.HTTP === '')
    return 'PassingStatuses and BodyContains only apply to HTTP checks; set HTTP, or remove them'
  if (statuses.length > passingStatusesMax)
    return `PassingStatuses has ${statuses.length} entries; list at most ${passingStatusesMax}`
  const invalid = statuses.find((status) => status < 200 || status > 599)
  if (invalid !== undefined) return `PassingStatuses contains ${invalid}; use HTTP statuses from 200 to 599`
  const sizeBytes = Buffer.byteLength(wanted)
  if (sizeBytes > bodyContainsBytesMax)
    return `BodyContains has ${sizeBytes} bytes; shorten it to ${bodyContainsBytesMax}`
  if (wanted !== '' && body.Method.toUpperCase() === 'HEAD')
    return 'BodyContains can never match, because responses to HEAD have no body; use the Method GET'
  return undefined
}
