/** Rewrites the HTML of a page so that it fits the screen. The styles are in `site/.vitepress/theme/`. */

/** The heads of the generated tables of settings, conditions and errors. */
const entryHeads = /^(?:Key in a file,|Code,(?:Severity|Status),)/

const textOf = (html: string): string => html.replace(/<[^>]*>/g, '')
const cellsOf = (row: string): string[] =>
  [...row.matchAll(/<t[hd](?: [^>]*)?>([^]*?)<\/t[hd]>/g)].map(([, cell = '']) => cell)

/** A heading gives the row an anchor, and makes it a search result of its own. */
function entryOf(labels: readonly string[], cells: readonly string[], page: string): string {
  const [title = ''] = cells
  const name = textOf(title)
  const id = page.includes(` id="${name}"`) ? `${name}-entry` : name
  const meaning = cells[labels.indexOf('Meaning')]
  const facts = labels.flatMap((label, at) =>
    at > 0 && label !== 'Meaning' && cells[at]
      ? `<span class="fact"><b>${label}:</b> ${cells[at]}</span>`
      : [],
  )
  const heading = `<h4 id="${id}">${title} <a class="header-anchor" href="#${id}" aria-label="Link to ${name}"></a></h4>`
  return `<div class="entry">${heading}\n${meaning ? `<p>${meaning}</p>\n` : ''}<p>${facts.join(' ')}</p></div>\n`
}

/** Long names may break after a separator, or between the words of `camelCase`. */
const withBreaks = (html: string): string =>
  html.replace(/(?<=<code>)[^<]{24,}/g, (code) =>
    code.replace(/(?<=\w[._/,=|])(?=\S)|(?<=\w{14}[a-z])(?=[A-Z])/g, '<wbr>'),
  )

function tableFor(table: string, page: string): string {
  const [head = [], ...rows] = (table.match(/<tr>[^]*?<\/tr>/g) ?? []).map(cellsOf)
  const labels = head.map(textOf)
  if (entryHeads.test(labels.join())) return rows.map((cells) => entryOf(labels, cells, page)).join('')
  let count = 0
  return withBreaks(table).replace(/<td\b/g, () => `<td data-label="${labels[count++ % labels.length]}"`)
}

function blockFor(block: string): string {
  if (/[─│]/.test(block)) return block.replace('class="', 'class="diagram ')
  return block.replace(/(?<=>)[^<]+/g, (text) =>
    text.replace(/(?<= )--?[a-z][\w-]{0,24}/g, '<span class="flag">$&</span>'),
  )
}

export function laidOut(page: string): string {
  return page
    .replace(/<table\b[^]*?<\/table>/g, (table) => tableFor(table, page))
    .replace(/<pre class="[^]*?<\/pre>/g, blockFor)
}
