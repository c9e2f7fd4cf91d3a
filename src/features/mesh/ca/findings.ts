/** What `migrate` reports about the authority of a Consul cluster. Pure. */
import { about, type Findings } from '../../../archive/finding.ts'
import { builtInProvider } from './configuration.ts'
import { configurationTable } from './tables.ts'

export const findings: Findings = (recordsOf) =>
  about(
    recordsOf(configurationTable)
      .map(({ provider }) => provider)
      .filter((provider) => provider !== builtInProvider),
    'solve',
    'The key of the service mesh is in a CA provider that Proconsul does not support, so no certificate could be renewed. ' +
      'Change to the provider "consul" first, with consul connect ca set-config',
  )
