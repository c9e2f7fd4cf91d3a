/** The texts of the web page in all its languages. */
import { globSync, readFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, test } from 'vitest'

type Texts = Readonly<Record<string, string | { readonly one?: string; readonly other: string }>>

const folder = join(import.meta.dirname, '../../ui')
const languages = new Map<string, Texts>()
const repeated: string[] = []
for (const file of globSync('texts/*/*.ts', { cwd: folder })) {
  const { texts } = (await import(join(folder, file))) as { texts: Texts }
  const known = languages.get(basename(file, '.ts')) ?? {}
  repeated.push(...Object.keys(texts).filter((id) => Object.hasOwn(known, id)))
  languages.set(basename(file, '.ts'), { ...known, ...texts })
}
const english = languages.get('en') ?? {}

const formsOf = (text: Texts[string] = '') => (typeof text === 'string' ? [text] : Object.values(text))
const valuesIn = (text: string) => [...text.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name)
const valuesOf = (text: Texts[string] | undefined) =>
  [...new Set(formsOf(text).flatMap(valuesIn))].toSorted().join(' ')

test('every language has every text, with the same values in it', () => {
  expect([...languages.keys()].toSorted()).toEqual(['en', 'zh'])
  for (const [language, texts] of languages) {
    expect(Object.keys(texts).toSorted(), language).toEqual(Object.keys(english).toSorted())
    for (const [id, text] of Object.entries(texts))
      expect(`${id}: ${valuesOf(text)}`, language).toBe(`${id}: ${valuesOf(english[id])}`)
  }
})

test('Chinese texts are Chinese, with Chinese punctuation', () => {
  const texts = Object.entries(languages.get('zh') ?? {}).flatMap(([id, text]) =>
    formsOf(text).map((form) => `${id}: ${form}`),
  )
  const bare = (text: string) => text.replace(/^\w+: /, '').replaceAll(/\{\w+\}/g, '')
  // Chinese articles and the commands use these terms in English.
  const isJoint = (text: string) => /^(\{\w+\}| |Leader|Follower|(Accessor|Secret) ID)*$/.test(text)
  expect(
    texts.filter((text) => !isJoint(text.replace(/^\w+: /, '')) && !/[\p{Script=Han}，：]/u.test(bare(text))),
  ).toEqual([])
  expect(texts.filter((text) => /\p{Script=Han}[,.:;?!()]/u.test(bare(text)))).toEqual([])
})

test('no two files have a text with the same ID', () => expect(repeated).toEqual([]))

test('every text is used', () => {
  const code = globSync('**/*.{ts,tsx}', { cwd: folder })
    .filter((file) => !file.startsWith('texts'))
    .map((file) => readFileSync(join(folder, file), 'utf8'))
    .join('')
  expect(Object.keys(english).filter((id) => !code.includes(`'${id}'`) && !code.includes(`"${id}"`))).toEqual(
    [],
  )
})
