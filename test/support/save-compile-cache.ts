/** Runs before each test file. Node.js saves compiled code only when it exits, and workers are killed. */
import { flushCompileCache } from 'node:module'
import { beforeAll } from 'vitest'

beforeAll(() => flushCompileCache())
