/** What `migrate` reports about the prepared queries of a Consul cluster. Pure. */
import { about, refusalsOf, type Findings } from '../../archive/finding.ts'
import { readPreparedQuery } from './json.ts'
import { preparedQuery } from './record.ts'
import { preparedQueries } from './table.ts'
import { rendered } from './template.ts'

export const findings: Findings = (recordsOf) => {
  const refused = recordsOf(preparedQueries).flatMap((query) => {
    const body = Buffer.from(JSON.stringify(preparedQuery.toJson(query)))
    return refusalsOf(query.name || query.id, () => rendered(readPreparedQuery(body).query, query.name))
  })
  return about(
    refused,
    'different',
    'These prepared queries are copied, but do not work and cannot be saved again',
  )
}
