/** Reads why `/v1/catalog/deregister` or a transaction removes an instance. */
import { badRequest } from '../../base/failure.ts'
import { endingCauses, endingOutputLengthMax, isExitCode, type Ending } from '../../domain/ending.ts'
import type { QueryString } from '../query-string.ts'

/** Undefined if the request gives no cause. Throws `api.bad-request` for an invalid value. */
export function endingOf(query: QueryString, serviceId: string): Ending | undefined {
  const [given = '', code = '', output = ''] = ['cause', 'exit-code', 'output'].map((name) =>
    query.first(name),
  )
  if (given === '' && code === '' && output === '') return undefined
  const cause = endingCauses.find((each) => each === given)
  if (!cause) throw badRequest(`invalid cause ${JSON.stringify(given)}; use crashed, failing or stopped`)
  if (serviceId === '')
    throw badRequest('only an instance has a cause; give its ServiceID, or omit the cause')
  if (output.length > endingOutputLengthMax)
    throw badRequest(`output has ${output.length} characters; shorten it to ${endingOutputLengthMax}`)
  if (code === '') return { cause, output }
  if (/^\d+$/.test(code) && isExitCode(Number(code))) return { cause, output, exitCode: Number(code) }
  throw badRequest(`invalid exit-code ${JSON.stringify(code)}; use a whole number such as 137`)
}
