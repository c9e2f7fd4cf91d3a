/**
 * Cases as they are written down, one request a line:
 *
 *     # Heading of what follows
 *     GET /v1/kv/absent
 *     PUT /v1/kv/a?flags=1 the body
 *     [Accept: text/plain] GET /v1/agent/health/service/id/web
 *     first = GET /v1/kv/a                            names the answer …
 *     PUT /v1/kv/a?cas={first.ModifyIndex} two        … of which later lines take members and headers
 *     until "passing" GET /v1/health/service/web      asks until the answer has this text, compares nothing
 *     only Config,Member GET /v1/agent/self           compares these members of the answer
 *     shape GET /v1/agent/metrics                     compares names and types, no values
 *     PUT /v1/kv/long x*524289                        a body of so many x
 *
 * Both agents get all lines of all files, in order.
 */
import { globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'

export interface Case {
  /** The line itself, without the name of its answer. */
  readonly line: string
  readonly area: string
  readonly heading: string
  readonly method: string
  /** With the query. */
  readonly target: string
  readonly body: string
  readonly header: readonly [name: string, value: string] | undefined
  /** For later lines. */
  readonly name: string | undefined
  readonly until: string | undefined
  readonly only: readonly string[] | undefined
  readonly shape: boolean
}

const pattern =
  /^(?:(?<name>\w+) = )?(?<line>(?:until "(?<until>[^"]*)" |only (?<only>[\w,-]+) |(?<shape>shape) )?(?:\[(?<header>[\w-]+): (?<value>[^\]]*)\] )?(?<method>[A-Z]+) (?<target>\/\S*)(?: (?<body>.*))?)$/

export function parseCase(text: string, place: { readonly area: string; readonly heading: string }): Case {
  const found = pattern.exec(text)?.groups
  if (!found) throw new Error(`${place.area}: this is no case: ${text}`)
  const { line = '', method = '', target = '', body = '', name, until, only, header, value = '' } = found
  return {
    ...place,
    line,
    method,
    target,
    body: body.replace(/^(.)\*(\d+)$/, (_, character: string, times: string) =>
      character.repeat(Number(times)),
    ),
    header: header === undefined ? undefined : [header, value],
    name,
    until,
    only: only?.split(','),
    shape: found['shape'] !== undefined,
  }
}

export function readCases(file: string): Case[] {
  const area = basename(file, '.txt')
  let heading = ''
  return readFileSync(file, 'utf8')
    .split('\n')
    .flatMap((text) => {
      if (text.startsWith('#')) heading = text.slice(1).trim()
      return text === '' || text.startsWith('#') ? [] : [parseCase(text, { area, heading })]
    })
}

/** Of all areas, sorted by the names of their files. */
export const cases = globSync(join(import.meta.dirname, 'cases/*.txt'))
  .toSorted()
  .flatMap(readCases)

/** For an agent with access control. */
export const aclCases = readCases(join(import.meta.dirname, 'acl-cases.txt'))

/** Where each case stands, in words that stay the same when others are added: area, heading, line. */
export function placesOf(all: readonly Case[]): ReadonlyMap<Case, string> {
  const seen = new Map<string, number>()
  return new Map(
    all.map((asked) => {
      const place = [asked.area, asked.heading, asked.line].join(' / ')
      const times = (seen.get(place) ?? 0) + 1
      seen.set(place, times)
      return [asked, times === 1 ? place : `${place} (${times})`]
    }),
  )
}
