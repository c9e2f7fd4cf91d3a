/** What `migrate` and `snapshot restore` report about the entries of a Consul cluster. Pure. */
import { about, type Finding, type Findings } from '../../../../archive/finding.ts'
import { entryLabel, type ConfigEntry } from '../../entries/entry.ts'
import { entryTable } from '../../entries/table.ts'
import { guardOfEntry } from '../../entries/unapplied.ts'
import { unsupportedIn } from '../../entries/unsupported.ts'
import { contentProblem } from '../../entries/validation/certificate-contents.ts'
import { problemIn } from '../../entries/validation/validate.ts'

export const findings: Findings = (recordsOf) => entryFindings(recordsOf(entryTable))

export function entryFindings(entries: readonly ConfigEntry[]): readonly Finding[] {
  const unsupported = entries.flatMap((entry) =>
    unsupportedIn(entry).map((reason) => `${entryLabel(entry)}: ${reason}`),
  )
  const invalid = entries.flatMap((entry) => {
    const problem = problemIn(entry) ?? contentProblem(entry)
    return problem === undefined ? [] : `${entryLabel(entry)}: ${problem}`
  })
  const guarding = entries.flatMap((entry) => {
    const guard = guardOfEntry(entry)
    return guard === undefined ? [] : `${entryLabel(entry)}: ${guard}`
  })
  return [
    ...about(
      guarding,
      'solve',
      "Proxies on Proconsul's agents refuse all calls that these settings might reject. Remove them, or keep Consul's agents there",
    ),
    ...about(
      unsupported,
      'lost',
      "These fields of config entries are copied, but Proconsul's agents do not apply them",
    ),
    ...about(
      invalid,
      'different',
      'These config entries are copied, but must be corrected before they can be saved again',
    ),
  ]
}
