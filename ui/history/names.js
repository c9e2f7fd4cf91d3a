/** The names and details in the line of an event. */
import { h } from '../parts/dom.js'
import { list, sentence, verbatim } from '../parts/language.js'

/**
 * @import { Author } from '../answers.d.ts'
 * @import { Child } from '../parts/dom.js'
 */

const namesMax = 4

/** @param {string} href @param {string} name */
export const link = (href, name) => h('a', { href }, verbatim(name))

/** The description of a token, or its accessor ID. @param {Author} author */
export const tokenOf = ({ AccessorID, Description }) =>
  h('bdi.token', { translate: 'no', title: AccessorID }, Description || AccessorID)

/** Links to the first few. @param {readonly string[]} names @param {(name: string) => string} hrefOf */
export function links(names, hrefOf) {
  const all = [...new Set(names)]
  const shown = all.slice(0, namesMax).map((name) => link(hrefOf(name), name))
  const count = all.length - shown.length
  return count > 0 ? sentence('andMore', { names: list(shown), count }) : list(shown)
}

/** Joins the facts that are present with dots. @param {readonly Child[]} all */
export function facts(all) {
  const present = all.filter(Boolean)
  return present.length > 0 && present.map((fact, place) => [place > 0 && ' · ', fact])
}
