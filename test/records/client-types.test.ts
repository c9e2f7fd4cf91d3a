/** The SDK imports nothing from `src`, so it has its own types. `tsc` compares those with the records. */
import { expectTypeOf, test } from 'vitest'
import type * as Sdk from '../../sdk/src/records/catalog.ts'
import type { Session as SdkSession } from '../../sdk/src/records/keys.ts'
import type * as Mesh from '../../sdk/src/records/mesh.ts'
import type { leaf } from '../../src/features/mesh/ca/records.ts'
import type { gatewayService } from '../../src/features/mesh/catalog/gateway-service.ts'
import type { chain } from '../../src/features/mesh/chain/chain.ts'
import type { intention } from '../../src/features/mesh/intentions/intention.ts'
import type { check } from '../../src/records/check.ts'
import type { coordinateFields } from '../../src/records/coordinate.ts'
import type { node } from '../../src/records/node.ts'
import type { BodyOf } from '../../src/records/record.ts'
import type { locality, service, serviceAddress, weights } from '../../src/records/service.ts'
import type { session } from '../../src/records/session.ts'

type Kind<T> = T extends string
  ? 'text'
  : T extends number
    ? 'number'
    : T extends boolean
      ? 'flag'
      : T extends readonly (infer Item)[]
        ? [Kind<Item>]
        : 'object'

/** The names that `Declared` lacks, or has with another kind of value. */
type Wrong<Client, Declared> = {
  [Name in keyof Client]-?: Name extends keyof Declared
    ? Kind<NonNullable<Client[Name]>> extends Kind<NonNullable<Declared[Name]>>
      ? never
      : Name
    : Name
}[keyof Client]

type Differing<Client, Declared> = Wrong<Client, Declared> | Exclude<keyof Declared, keyof Client>

type Node = BodyOf<typeof node.fields>
type Service = BodyOf<typeof service.fields>
type Check = BodyOf<typeof check.fields>
type Session = BodyOf<typeof session.fields>

test('the SDK has the fields of the records, except for those named here', () => {
  expectTypeOf<Differing<Sdk.Node, Node>>().toEqualTypeOf<'Datacenter' | 'PeerName'>()
  expectTypeOf<Differing<Sdk.Service, Service>>().toEqualTypeOf<'Namespace' | 'PeerName'>()
  expectTypeOf<Differing<Sdk.Weights, BodyOf<typeof weights.fields>>>().toBeNever()
  expectTypeOf<Differing<Sdk.Locality, BodyOf<typeof locality.fields>>>().toBeNever()
  expectTypeOf<Differing<Sdk.TaggedAddress, BodyOf<typeof serviceAddress.fields>>>().toBeNever()
  expectTypeOf<Differing<Sdk.Check, Check>>().toEqualTypeOf<
    'Namespace' | 'PeerName' | 'Definition' | 'CreateIndex' | 'ModifyIndex'
  >()
  expectTypeOf<Differing<SdkSession, Session>>().toEqualTypeOf<'Namespace' | 'Checks'>()
  expectTypeOf<Differing<Sdk.Coordinate, BodyOf<typeof coordinateFields>>>().toBeNever()
})

/** Records of the mesh allow any further field. */
type Unknown<Client, Declared> = Exclude<
  keyof { [Name in keyof Client as string extends Name ? never : Name]: true },
  keyof Declared
>

test('the SDK names only fields that the records of the mesh have', () => {
  expectTypeOf<Unknown<Mesh.Intention, BodyOf<typeof intention.fields>>>().toBeNever()
  expectTypeOf<Unknown<Mesh.DiscoveryChain, BodyOf<typeof chain.fields>>>().toBeNever()
  expectTypeOf<Unknown<Mesh.LeafCertificate, BodyOf<typeof leaf.fields>>>().toBeNever()
  expectTypeOf<Unknown<Mesh.GatewayService, BodyOf<typeof gatewayService.fields>>>().toBeNever()
})
