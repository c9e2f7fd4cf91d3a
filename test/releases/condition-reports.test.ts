/** A leader of 0.9.0 reads the reports of this release. */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { mergeConditions } from '../../src/agent/telemetry/merge-conditions.ts'
import type { ConditionCode } from '../../src/base/condition.ts'
import { decodeReport, reportRequest } from '../../src/ports/condition-report.ts'
import { oldSources } from '../support/old-release.ts'

const sources = oldSources('0.9.0')
const old = {
  ...(await import(join(sources, 'src/ports/condition-report.ts'))),
  ...(await import(join(sources, 'src/base/condition-table.ts'))),
} as { decodeReport: typeof decodeReport; conditionTable: object }

test.for([
  [1, 'a', true],
  [16, 'a', false],
  [16, '满', false],
  [16, '\u0001', false],
] as const)(
  'a report of %i codes in 64 namespaces, with long messages of %j, keeps every row',
  ([count, letter, hasAllParts]) => {
    const codes = Object.keys(old.conditionTable).slice(0, count) as ConditionCode[]
    const raised = codes.flatMap((code) =>
      Array.from({ length: 64 }, (_, at) => ({ code, namespace: `n${at}`, message: letter.repeat(600) })),
    )
    const { body } = reportRequest({ id: '', node: 'n1' }, mergeConditions(raised))
    const rows = decodeReport(body)
    expect(rows).toEqual(JSON.parse(body.toString()))
    expect(rows.map(({ namespaceCount }) => namespaceCount)).toEqual(codes.map(() => 64))
    expect(rows.every(({ parts }) => parts?.length === 64)).toBe(hasAllParts)
    expect(old.decodeReport(body)).toEqual(rows.map((row) => ({ ...row, parts: undefined })))
  },
)
