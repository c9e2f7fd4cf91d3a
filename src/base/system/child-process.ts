import { getBuiltinModule } from 'node:process'

/** Loaded lazily, because most commands start no child process. */
export const childProcess = () => getBuiltinModule('node:child_process')
