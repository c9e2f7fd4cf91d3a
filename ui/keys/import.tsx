/** Imports a file of `proconsul kv export` into the open folder, after showing what that changes. */
import type { ComponentChildren } from 'preact'
import type { Actions } from '../parts/actions.tsx'
import { say, sentence, verbatim } from '../parts/language.tsx'
import { likelySource, moved, readEntries, sharedFolders, type Entry } from './import-file.ts'
import { writeAll, type Write } from './import-writes.ts'
import { recordsIn } from './transfer.tsx'
import type { KeyRecord } from './value.tsx'

interface Step {
  readonly entry: Entry
  readonly old: KeyRecord | undefined
}

const listedMax = 500

export async function askToImport(actions: Actions, folder: string, file: File): Promise<void> {
  const entries = entriesIn(await file.text())
  const likely = likelySource(entries, folder)
  const isMoved = likely !== folder
  const within = isMoved ? folder : (sharedFolders(entries).at(-1) ?? folder)
  const present = new Map((await recordsIn(within)).rows.map((record) => [record.Key, record]))
  /** @param source the folder of the file that stands for the open one */
  const ask = (source: string): void => {
    const all = moved(entries, source, folder).map((entry) => ({ entry, old: present.get(entry.key) }))
    const steps = all.filter(isChange)
    const replaced = steps.filter(({ old }) => old).length
    const same = all.length - steps.length
    actions.ask({
      title: steps.length === 0 ? say('nothingToImport') : say('importKeys', { count: steps.length }),
      about: (
        <>
          {isMoved && <SourceSelect entries={entries} source={source} folder={folder} onChoose={ask} />}
          {steps.length > 0 && (
            <p>{replaced > 0 ? say('importReplaces', { count: replaced }) : say('importAdds')}</p>
          )}
          {same > 0 && <p>{say('importSkips', { count: same })}</p>}
          {steps.length > 0 && <StepList steps={steps} />}
        </>
      ),
      ...(steps.length > 0 && { name: say('import'), run: () => writeAll(steps.map(writeOf)) }),
    })
  }
  ask(likely)
}

function entriesIn(text: string): Entry[] {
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

/** An entry without flags keeps those of the key. */
const writeOf = ({ entry, old }: Step): Write => ({
  Key: entry.key,
  Flags: entry.flags ?? old?.Flags ?? '0',
  Value: entry.value,
  Index: old?.ModifyIndex ?? 0,
  ...(entry.expire !== undefined && { Expire: entry.expire }),
})

function isChange(step: Step): boolean {
  const { Flags, Value, Expire } = writeOf(step)
  if (Expire !== undefined && Expire !== step.old?.Expire) return true
  return !step.old || Flags !== step.old.Flags || Value !== (step.old.Value ?? '')
}

interface SourceProps {
  readonly entries: readonly Entry[]
  readonly source: string
  readonly folder: string
  readonly onChoose: (source: string) => void
}

function SourceSelect({ entries, source, folder, onChoose }: SourceProps): ComponentChildren {
  return (
    <label class="field">
      <span>{sentence('importMoves', { folder })}</span>
      <select translate={false} value={source} onChange={(event) => onChoose(event.currentTarget.value)}>
        {sharedFolders(entries).map((value) => (
          <option key={value} value={value}>{`${value}… → ${folder}…`}</option>
        ))}
      </select>
    </label>
  )
}

/** Keys that lose their value come first. */
function StepList({ steps }: { steps: readonly Step[] }): ComponentChildren {
  const sorted = steps.toSorted((a, b) => Number(!a.old) - Number(!b.old))
  return (
    <pre tabIndex={0} aria-label={say('changes')}>
      {sorted.slice(0, listedMax).map(({ entry, old }) => (
        <>
          {verbatim(entry.key)}{' '}
          <small class={old && 'warning'}>
            {say(old?.Session ? 'isLocked' : old ? 'isReplaced' : 'isAdded')}
          </small>
          {'\n'}
        </>
      ))}
      {sorted.length > listedMax && '…'}
    </pre>
  )
}
