import { expect, test, vi } from 'vitest'
import { Denials } from '../../../../../src/agent/local/sync/core/denials.ts'
import { silentLogger } from '../../../../../src/base/logger.ts'
import { aService } from '../../builders.ts'

test('the warning about a refused service names the settings for its token', () => {
  const warn = vi.fn()
  new Denials({ ...silentLogger, warn }).note(
    { change: { kind: 'register', service: aService('web'), checks: [] }, token: '' },
    { reason: 'Permission denied', code: 'forbidden' },
  )
  expect(warn).toHaveBeenCalledWith(expect.stringMatching(/'token' in a file, 'docker\.token'/), {
    change: 'service web',
    reason: 'Permission denied',
  })
})
