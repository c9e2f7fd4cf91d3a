/** What Consul answered to the questions of `questions.ts`, with the catalog of `catalog.ts`. `record-dns.ts` asks it. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { recordedRelease } from '../compat/recorded.ts'
import type { Picture } from './picture.ts'

export const recordingFile: string = join(import.meta.dirname, `consul-${recordedRelease}.jsonl.gz`)

export interface Recorded {
  /** The title of the settings. */
  readonly world: string
  /** As `titleOf` writes it. */
  readonly question: string
  /** Several where its answers to the same question differ. */
  readonly pictures: readonly Picture[]
}

export function recordedAnswers(world: string): ReadonlyMap<string, readonly Picture[]> {
  const lines = gunzipSync(readFileSync(recordingFile)).toString().trimEnd().split('\n')
  const all = lines.map((line) => JSON.parse(line) as Recorded)
  return new Map(
    all.filter((each) => each.world === world).map(({ question, pictures }) => [question, pictures]),
  )
}
