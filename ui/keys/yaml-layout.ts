/** Formats YAML without changing any value. */
import type * as Yaml from 'yaml'

type Library = typeof Yaml

/** Parsers disagree on what `0755` or `no` mean, so every scalar is read as text. */
const asText = { schema: 'failsafe', resolveKnownTags: false, uniqueKeys: false }

/**
 * Undefined if the result would have other content.
 * @param text a valid one
 */
export function tidyYaml(yaml: Library, text: string): string | undefined {
  const documents = [yaml.parseAllDocuments(text, asText)].flat()
  // Only comments.
  if (documents.length === 0) return text
  // The library would choose its own quotes and escapes, so it only sees placeholders.
  let marker = 'scalar'
  while (text.includes(marker)) marker += Math.floor(Math.random() * 10)
  const sources: string[] = []
  for (const document of documents)
    yaml.visit(document, {
      Scalar(_, node) {
        const source = text.slice(node.range?.[0], node.range?.[1])
        if (source === '' || source.includes('\n') || node.type?.startsWith('BLOCK')) return
        node.value = `${marker}_${sources.push(source) - 1}_`
        node.type = 'PLAIN'
      },
    })
  const tidy = documents
    .map((document) => document.toString({ lineWidth: 0 }))
    .join('')
    .replaceAll(new RegExp(`${marker}_(\\d+)_`, 'g'), (_, place) => sources[Number(place)] ?? '')
  return contentOf(yaml, tidy) === contentOf(yaml, text) ? tidy : undefined
}

/** Everything that a parser can read from the text. */
function contentOf(yaml: Library, text: string): string {
  const content: unknown[] = []
  for (const document of [yaml.parseAllDocuments(text, asText)].flat()) {
    content.push(document.errors.length)
    yaml.visit(document, {
      Node(place, node, path) {
        const kind = yaml.isScalar(node)
          ? [node.type === 'PLAIN', node.value]
          : yaml.isAlias(node)
            ? node.source
            : yaml.isMap(node)
        content.push([place, path.length, node.tag, node.anchor, kind])
      },
    })
  }
  return JSON.stringify(content)
}
