/** Flattens YAML into the properties that Spring Boot would load. */
import { isAlias, isMap, isScalar, isSeq, visit, type Document, type Scalar, type YAMLMap } from 'yaml'
import { documentsOf, offsetOf } from '../yaml.ts'
import { Refused, type SpringDocument, type SpringProperty } from './document.ts'
import { isNull, typedText } from './scalars.ts'

/** Aliases of aliases let a few lines stand for billions of properties. */
const stepsMax = 500_000
const charactersMax = 64 * 2 ** 20

type Members = Map<string, { readonly value: unknown; readonly offset: number }>

/** For text that has passed the check. */
export function yamlDocuments(text: string): SpringDocument[] {
  const flattener = new Flattener(text)
  return documentsOf(text).map((document) => flattener.flatten(document))
}

class Flattener {
  readonly #text: string
  /** What each alias stands for. The library would search the whole document each time. */
  readonly #targets = new Map<unknown, unknown>()
  #properties: SpringProperty[] = []
  #steps = 0
  #characters = 0

  constructor(text: string) {
    this.#text = text
  }

  flatten(document: Document): SpringDocument {
    const { contents } = document
    if (isScalar(contents) && this.#textOf(contents) === '') return []
    if (!isMap(contents)) throw new Refused('not-a-map', offsetOf(contents))
    const anchors = new Map<string, unknown>()
    visit(document, {
      Node: (_, node) => {
        if (node.tag && node.tag !== 'tag:yaml.org,2002:str') throw new Refused('tag', offsetOf(node))
        if (node.anchor) anchors.set(node.anchor, node)
        if (isAlias(node)) this.#targets.set(node, anchors.get(node.source))
      },
    })
    this.#properties = []
    this.#add('', contents, 0)
    return this.#properties
  }

  #add(name: string, value: unknown, offset: number): void {
    const node = this.#resolve(value)
    const text = isScalar(node) ? this.#textOf(node) : ''
    this.#spend(name.length + text.length, offset)
    if (isMap(node)) {
      for (const [part, member] of this.#membersOf(node))
        this.#add(
          name === '' || part.startsWith('[') ? name + part : `${name}.${part}`,
          member.value,
          member.offset,
        )
    } else if (isSeq(node)) {
      if (node.items.length === 0) this.#properties.push({ name, text: '', offset, isEmptyList: true })
      for (const [at, item] of node.items.entries())
        this.#add(`${name}[${at}]`, item, offsetOf(item) || offset)
    } else this.#properties.push({ name, text, offset })
  }

  /** A map's own members win over merged ones, and earlier merged ones over later. */
  #membersOf(map: YAMLMap): Members {
    const members: Members = new Map()
    for (const { key, value } of map.items) {
      const scalar = this.#resolve(key)
      const offset = offsetOf(key)
      this.#spend(0, offset)
      if (!isScalar(scalar) || !scalar.source?.trim()) throw new Refused('bad-name', offset)
      if (isTyped(scalar) && scalar.source === '<<') this.#merge(value, map, members, offset)
      else members.set(nameOf(scalar), { value, offset })
    }
    return members
  }

  #merge(value: unknown, into: YAMLMap, members: Members, offset: number): void {
    for (const item of isSeq(value) ? value.items : [value]) {
      const map = this.#resolve(item)
      this.#spend(0, offset)
      // Spring gets the order wrong for a map that it has not loaded yet, such as one that is written in place.
      if (!isMap(map) || offsetOf(map) >= offsetOf(into)) throw new Refused('merge-key', offset)
      for (const [name, member] of this.#membersOf(map)) if (!members.has(name)) members.set(name, member)
    }
  }

  #textOf(scalar: Scalar): string {
    const { source = '', type, range } = scalar
    if (isTyped(scalar)) return isNull(source) ? '' : (typedText(source) ?? source)
    // Our parser adds the newline that the file's last line lacks. Spring's does not.
    const endsFile = type?.startsWith('BLOCK') && range?.[1] === this.#text.length
    const lacksNewline = endsFile && /\S/.test(this.#text.slice(this.#text.lastIndexOf('\n')))
    return lacksNewline ? source.replace(/\n$/, '') : source
  }

  #resolve(node: unknown): unknown {
    return this.#targets.get(node) ?? node
  }

  #spend(characters: number, offset: number): void {
    if (++this.#steps > stepsMax || (this.#characters += characters) > charactersMax)
      throw new Refused('too-many-properties', offset)
  }
}

const isTyped = ({ type, tag }: Scalar): boolean => type === 'PLAIN' && !tag

/** Spring puts a name that is not text into brackets, as in `pages[404]`. */
function nameOf(scalar: Scalar): string {
  const { source = '' } = scalar
  const typed = isNull(source) ? 'null' : typedText(source)
  return isTyped(scalar) && typed !== undefined ? `[${typed}]` : source
}
