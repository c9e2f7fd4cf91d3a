import type { ApiConfig } from '../../src/config/config.ts'
import { loadConfig } from '../../src/config/load.ts'
import { schema } from '../../src/features/features.ts'

const defaults = loadConfig(['-dev'], { name: 'test', addresses: [] }, schema).config as ApiConfig

/** The default settings, except that values have at most 1 000 bytes. */
export const apiConfig: ApiConfig = { ...defaults, limits: { ...defaults.limits, kvValueBytesMax: 1_000 } }
