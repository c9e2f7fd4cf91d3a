/** What a newer release of Consul answered to the cases when it was asked. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { placesOf, type Case } from './case.ts'
import type { Picture } from './picture.ts'

export const recordedRelease = '1.22.5'

const fileOf = (name: string): string => join(import.meta.dirname, `consul-${name}.jsonl.gz`)

/** A line of a file. */
interface Recorded<Answer> {
  readonly place: string
  readonly picture: Answer
}

/** Answers by their place. Empty without such a file. */
export function readRecording<Answer>(name: string): ReadonlyMap<string, Answer> {
  if (!existsSync(fileOf(name))) return new Map()
  const lines = gunzipSync(readFileSync(fileOf(name)))
    .toString()
    .trimEnd()
    .split('\n')
  const known = lines.map((line) => JSON.parse(line) as Recorded<Answer>)
  return new Map(known.map(({ place, picture }) => [place, picture]))
}

/** Returns the file. */
export function writeRecording(name: string, answers: ReadonlyMap<string, unknown>): string {
  const lines = [...answers].map(([place, picture]) => `${JSON.stringify({ place, picture })}\n`)
  writeFileSync(fileOf(name), gzipSync(lines.join(''), { level: 9 }))
  return fileOf(name)
}

/** Cases that were written down later have none. */
export function recordedAnswers(cases: readonly Case[], name = recordedRelease): ReadonlyMap<Case, Picture> {
  const pictures = readRecording<Picture>(name)
  const found = [...placesOf(cases)].flatMap(([asked, place]) => {
    const picture = pictures.get(place)
    return picture ? [[asked, picture] as const] : []
  })
  return new Map(found)
}
