/** What `migrate` reports about the CA of a Consul cluster. Pure. */
import { about, type Findings } from '../../../archive/finding.ts'
import { builtInProvider } from './configuration.ts'
import { configurationTable } from './tables.ts'
import { credentialFilesOf, vaultProblem, vaultProvider, vaultSettingsIn } from './vault-configuration.ts'

export const findings: Findings = (recordsOf) => {
  const all = recordsOf(configurationTable)
  const vaults = all.flatMap(({ provider, config }) =>
    provider === vaultProvider ? vaultSettingsIn(config) : [],
  )
  const needs = vaults
    .filter((settings) => vaultProblem(settings) === undefined)
    .flatMap(({ Address, CAFile, CAPath, CertFile, KeyFile, AuthMethod }) => [
      Address,
      ...[CAFile, CAPath, CertFile, KeyFile].filter(Boolean),
      ...credentialFilesOf(AuthMethod),
    ])
  return [
    ...about(
      all
        .map(({ provider }) => provider)
        .filter((name) => name !== builtInProvider && name !== vaultProvider),
      'solve',
      "The service mesh's signing key is in a CA provider that Proconsul does not support, so no certificate could be renewed. " +
        'Change to the provider "consul" or "vault" first, with consul connect ca set-config',
    ),
    ...about(
      vaults.flatMap((settings) => vaultProblem(settings) ?? []),
      'solve',
      'Proconsul cannot use these settings for Vault, so no certificate could be renewed. Change them first, with consul connect ca set-config',
    ),
    ...about(
      needs,
      'different',
      'The mesh CA stays in Vault, which must be release 1.11 or newer. Every new server needs this address and ' +
        'these files, with the login credentials inside connect.ca_credential_dirs',
    ),
  ]
}
