/** Reads a `.properties` file as Spring Boot does. Libraries follow Java, which has no documents. */
import { Refused, type SpringDocument, type SpringProperty } from './document.ts'

/** A comment, or a property with its continuation lines. */
const lineSyntax = /[#!][^\n]*|(?![ \t\f])(?:[^\\\n]+|\\[^]?)+/g
const propertySyntax = /^((?:[^\\=: \t\f]|\\[^])*)[ \t\f]*[=:]?[ \t\f]*([^]*)$/
/** Unlike Java, Spring resolves these backslashes before it decides where a comment starts or ends. */
const unclearComment = /^\\[#!\n]|^[#!]-*[ \t]*.?\\$/
const isComment = (line = ''): boolean => /^[#!]/.test(line)

/** `isUtf8`: whether the file was decoded as UTF-8 instead of Latin-1. */
export function propertiesDocuments(text: string, isUtf8: boolean): SpringDocument[] {
  const documents: SpringProperty[][] = [[]]
  const lines = [...text.matchAll(lineSyntax)]
  for (const [at, { 0: line, index: offset }] of lines.entries()) {
    if (unclearComment.test(line)) throw new Refused('bad-escape', offset)
    const isSeparator = /^[#!]---[ \t\f]*$/.test(line) && text[offset - 1] === '\n'
    if (isSeparator) {
      // Beside some comments, Spring takes the separator for a comment too, and joins the documents.
      if (isComment(lines[at - 1]?.[0]) || isComment(lines[at + 1]?.[0]))
        throw new Refused('unclear-separator', offset)
      documents.push([])
    } else if (!isComment(line)) {
      // Spring would garble such text, which nobody wants in a key.
      if (isUtf8 && /\P{ASCII}/u.test(line)) throw new Refused('not-latin1', offset)
      documents.at(-1)?.push(propertyOf(line, offset))
    }
  }
  return documents
}

function propertyOf(line: string, offset: number): SpringProperty {
  const joined = line.replaceAll(/(\\[^\n])|\\(?:\n[ \t\f]*|$)/g, '$1')
  const [, escapedName = '', text = ''] = propertySyntax.exec(joined) ?? []
  const name = unescaped(escapedName, offset).trim()
  if (name.endsWith('[]')) throw new Refused('list-shorthand', offset)
  return { name, text: unescaped(text, offset), offset }
}

const escapes: Readonly<Record<string, string>> = { t: '\t', r: '\r', n: '\n', f: '\f' }

function unescaped(text: string, offset: number): string {
  return text.replaceAll(/\\(u[\da-fA-F]{4}|[^])/g, (_, code: string) => {
    if (code === 'u') throw new Refused('bad-escape', offset)
    return code.length > 1 ? String.fromCharCode(Number.parseInt(code.slice(1), 16)) : (escapes[code] ?? code)
  })
}
