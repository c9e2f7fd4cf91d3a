import { expect, test } from 'vitest'
import { RegistrationSaver } from '../../../../src/agent/local/files/registration-saver.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

function aSaver(written: string[], removal?: Promise<void>): RegistrationSaver {
  const save = (id: string): Promise<void> => new Promise(setImmediate).then(() => void written.push(id))
  const [used, unused] = [
    { save, mayHold: () => true },
    { save: async () => {}, mayHold: () => false },
  ]
  const files = {
    services: used,
    checks: used,
    tags: unused,
    expired: unused,
    sidecarPorts: unused,
    removals: { writeOf: () => removal },
  } as never
  return new RegistrationSaver({ clock: new ManualClock(), files, compose: () => undefined })
}

test('a registration is deleted only after its removal is on disk', async () => {
  const written: string[] = []
  const removal = Promise.withResolvers<void>()
  const saving = aSaver(written, removal.promise).save({ services: ['web'] })
  for (let turn = 0; turn < 3; turn++) await new Promise(setImmediate)
  expect(written).toEqual([])
  removal.resolve()
  await saving
  expect(written).toEqual(['web'])
})

test('a stop waits for every step of a save in progress', async () => {
  const written: string[] = []
  const saver = aSaver(written)
  void saver.save({ services: ['web'], dropped: ['disk'] })
  await saver.stop()
  expect(written).toEqual(['web', 'disk'])
})
