/** The certificate authority, and the leaf certificates of services. */
import type { Feature } from '../../feature.ts'
import { meshSettings } from '../settings.ts'

export const certificateAuthority: Feature = { name: 'mesh/ca', settings: meshSettings }
