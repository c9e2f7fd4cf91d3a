/** Loaded into agents, so that they record a whole day within seconds. A file says how far their clock is behind. */
import { readFileSync } from 'node:fs'

const file = process.env['CLOCK_BEHIND_FILE'] ?? ''
const realNow = Date.now
let behindMs = Infinity

Date.now = () => {
  if (behindMs > 0) behindMs = Number(readFileSync(file, 'utf8'))
  return realNow() - behindMs
}
