/** The stores of one server, behind the real encoding of log entries. */
import { adoptionOfAll } from '../../src/state/namespaces/adoption.ts'
import { Stores } from '../../src/state/namespaces/stores.ts'
import { entryOf, stateMachine } from '../../src/server/machine.ts'
import type { Command, StateStore } from '../../src/state/index.ts'
import { newStore } from '../support/new-store.ts'

export const creation = (name: string): Command => ({
  type: 'put-namespace',
  data: { name, description: '', meta: undefined, echoesAcls: false },
  maxBytes: undefined,
  mustExist: false,
})

export const setKey = (key: string, value: string): Command => ({
  type: 'kv-set',
  key,
  value: Buffer.from(value),
  flags: 0,
  cas: undefined,
})

export class Log {
  readonly stores = new Stores(newStore())
  readonly #machine = stateMachine(this.stores)
  position = 1

  constructor(...names: string[]) {
    this.write('default', { type: 'raise-format-level', level: 8 })
    for (const name of names) this.write('default', creation(name))
  }

  store(name: string) {
    return (name === 'default' ? this.stores.root : this.stores.others.get(name)) as StateStore
  }

  write(name: string, command: Command) {
    return this.append(entryOf(command, this.store(name)))
  }

  append(entry: Buffer) {
    const result = this.#machine.apply(++this.position, entry)
    this.#machine.flush()
    return result
  }

  delete(name: string, force = false) {
    return this.write('default', { type: 'delete-namespace', name, force })
  }

  value(name: string, key: string) {
    return this.store(name).kv(key).run().value?.value?.toString()
  }

  snapshot() {
    return Buffer.concat([...this.stores.snapshot()])
  }

  /** As the leader writes a backup to the log. */
  adopt(backup: Buffer, force = false, named: string[] = []) {
    const adoption = adoptionOfAll(this.stores, this.position, {
      force,
      named,
      restore: { time: 1, author: undefined },
    })
    const chunks = [...adoption.add(backup)]
    adoption.end()
    return chunks
  }

  restore(chunks: Iterable<Buffer>, origin: 'log' | 'snapshot' = 'log') {
    const restore = this.#machine.restore(origin)
    for (const chunk of chunks) restore.add(chunk)
    restore.finish(++this.position)
  }
}
