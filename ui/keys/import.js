/** Imports a file of `proconsul kv export` into the open folder, after showing what that changes. */
import { h } from '../parts/dom.js'
import { say, sentence, verbatim } from '../parts/language.js'
import { likelySource, moved, readEntries, sharedFolders } from './import-file.js'
import { writeAll } from './import-writes.js'
import { recordsIn } from './transfer.js'

/**
 * @import { KeyValue } from '../answers.d.ts'
 * @import { Actions } from '../parts/actions.js'
 * @import { Entry } from './import-file.js'
 *
 * @typedef {{ entry: Entry, old: KeyValue | undefined }} Step
 */

const listedMax = 500

/** @param {Actions} actions @param {string} folder @param {File} file */
export async function askToImport(actions, folder, file) {
  const entries = entriesIn(await file.text())
  const likely = likelySource(entries, folder)
  const targets = (/** @type {string} */ source) => moved(entries, source, folder)
  const isMoved = likely !== folder
  const within = isMoved ? folder : (sharedFolders(entries).at(-1) ?? folder)
  const present = new Map((await recordsIn(within)).records.map((record) => [record.Key, record]))
  /** @param {string} source the folder of the file that stands for the open one */
  const ask = (source) => {
    const all = targets(source).map((entry) => ({ entry, old: present.get(entry.key) }))
    const steps = all.filter(isChange)
    const replaced = steps.filter(({ old }) => old).length
    const same = all.length - steps.length
    actions.ask({
      title: steps.length === 0 ? say('nothingToImport') : say('importKeys', { count: steps.length }),
      about: [
        isMoved && sourceChoice({ entries, source, folder }, ask),
        steps.length > 0 &&
          h('p', replaced > 0 ? say('importReplaces', { count: replaced }) : say('importAdds')),
        same > 0 && h('p', say('importSkips', { count: same })),
        steps.length > 0 && stepList(steps),
      ],
      ...(steps.length > 0 && { name: say('import'), run: () => writeAll(steps.map(writeOf)) }),
    })
  }
  ask(likely)
}

/** @param {string} text */
function entriesIn(text) {
  const read = readEntries(text)
  if (!read) throw new Error(say('notAnExport'))
  if ('entries' in read) return read.entries
  if ('fault' in read) {
    const { line, problem, found } = read.fault
    throw new Error(say('invalid', { format: 'JSON', line: String(line), reason: say(problem, { found }) }))
  }
  const { problem, entry, key, found } = read.bad
  throw new Error(say('badEntry', { entry: String(entry), reason: say(problem, { key, found }) }))
}

/** An entry without flags keeps those of the key. @param {Step} step */
const writeOf = ({ entry, old }) => ({
  Key: entry.key,
  Flags: entry.flags ?? old?.Flags ?? '0',
  Value: entry.value,
  Index: old?.ModifyIndex ?? 0,
  ...(entry.expire !== undefined && { Expire: entry.expire }),
})

/** @param {Step} step */
function isChange(step) {
  const { Flags, Value, Expire } = writeOf(step)
  if (Expire !== undefined && Expire !== step.old?.Expire) return true
  return !step.old || Flags !== step.old.Flags || Value !== (step.old.Value ?? '')
}

/** @param {{ entries: readonly Entry[], source: string, folder: string }} about @param {(source: string) => void} choose */
function sourceChoice({ entries, source, folder }, choose) {
  return h(
    'label.field',
    h('span', sentence('importMoves', { folder })),
    h(
      'select',
      { translate: 'no', onchange: (event) => choose(event.target.value) },
      sharedFolders(entries).map((value) =>
        h('option', { value, selected: value === source }, `${value}… → ${folder}…`),
      ),
    ),
  )
}

/** Keys that lose their value come first. @param {readonly Step[]} steps */
function stepList(steps) {
  const sorted = steps.toSorted((a, b) => Number(!a.old) - Number(!b.old))
  return h(
    'pre',
    { tabindex: 0, 'aria-label': say('changes') },
    sorted
      .slice(0, listedMax)
      .map(({ entry, old }) => [
        verbatim(entry.key),
        ' ',
        h(
          'small',
          { class: old ? 'warning' : '' },
          say(old?.Session ? 'isLocked' : old ? 'isReplaced' : 'isAdded'),
        ),
        '\n',
      ]),
    sorted.length > listedMax && '…',
  )
}
