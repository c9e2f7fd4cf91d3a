import type { Entry } from '../command.ts'
import { configCommands } from './config/table.ts'
import { connectCommands } from './connect/table.ts'
import { intentionCommands } from './intention/table.ts'

/** The commands of the service mesh. */
export const meshCommands: Readonly<Record<string, Entry>> = {
  ...configCommands,
  ...intentionCommands,
  ...connectCommands,
}
