/** The CA methods that Consul agents call. */
import { fieldsOf, textOf, type Fields } from '../../../formats/msgpack/value.ts'
import { done, jsonValueOf, put, queryOf, read, readPlain } from '../../../consul-rpc/methods/method.ts'
import type { Methods, Target } from '../../../consul-rpc/methods/method.ts'
import { signPath, rootsPath, intermediatePath, configurationPath } from './paths.ts'
import { leaf, roots } from './records.ts'

const placeOf = ({ Datacenter }: Fields): string => queryOf({ dc: textOf(Datacenter) })

const signingAt =
  (path: string) =>
  (args: Fields): Target => ({
    ...put(path, { CSR: textOf(args['CSR']) }),
    method: 'POST',
    query: placeOf(args),
  })

export const consulMethods: Methods = {
  'ConnectCA.Roots': { ...read(rootsPath, (json) => roots.write(roots.fromJson(json))), expects: [] },
  'ConnectCA.Sign': { request: signingAt(signPath), result: (json) => leaf.write(leaf.fromJson(json)) },
  'ConnectCA.SignIntermediate': { request: signingAt(intermediatePath), result: (pem) => pem },
  'ConnectCA.ConfigurationGet': readPlain(configurationPath),
  'ConnectCA.ConfigurationSet': {
    request(args) {
      const { Provider, Config, State, ForceWithoutCrossSigning } = fieldsOf(args['Config'])
      const body = jsonValueOf({ Provider, Config, State, ForceWithoutCrossSigning })
      return { ...put(configurationPath, body), query: placeOf(args) }
    },
    result: done,
  },
}
