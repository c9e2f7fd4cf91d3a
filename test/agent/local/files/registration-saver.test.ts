import { expect, test } from 'vitest'
import { RegistrationSaver } from '../../../../src/agent/local/files/registration-saver.ts'
import type { RecordFolder } from '../../../../src/agent/local/files/record-folder.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

test('a stop waits for every step of a save in progress', async () => {
  const written: string[] = []
  const save = (id: string): Promise<void> => new Promise(setImmediate).then(() => void written.push(id))
  const folder = { save } as unknown as RecordFolder
  const files = { services: folder, checks: folder }
  const saver = new RegistrationSaver({ clock: new ManualClock(), files, compose: () => undefined })
  void saver.save({ services: ['web'], dropped: ['disk'] })
  await saver.stop()
  expect(written).toEqual(['web', 'disk'])
})
