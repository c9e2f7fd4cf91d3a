import { code, table } from '../../markdown.ts'
import { inNamespace, json, operation, readFacts, type Topic } from '../operation.ts'
import { about, base64, choice, integer, list, model, object, optional, orNull, writable } from '../schema.ts'
import { check, checkInput, ending, node, service, serviceInput } from '../schemas/catalog.ts'
import { keyFlags, keyValue } from './keys.ts'

/** The fields that each verb uses besides `Key`, its effect, and what it adds to `Results`. */
const keyVerbs = {
  set: ['`Value`, `Flags`', 'Writes the key', 'the key without its value'],
  cas: [
    '`Value`, `Flags`, `Index`',
    'Writes the key; fails unless its `ModifyIndex` is `Index`. With 0, it must not exist',
    'the key without its value',
  ],
  lock: [
    '`Value`, `Flags`, `Session`',
    'Writes and locks the key; fails if the lock is not available',
    'the key without its value',
  ],
  unlock: [
    '`Value`, `Flags`, `Session`',
    'Writes and unlocks the key; fails unless the session holds it',
    'the key without its value',
  ],
  get: ['', 'Fails if the key is missing', 'the key'],
  'get-or-empty': ['', 'Reads a key that may be missing', 'the key'],
  'get-tree': ['', 'Reads all keys with this prefix', 'each key'],
  'check-index': ['`Index`', 'Fails unless its `ModifyIndex` is `Index`', 'the key without its value'],
  'check-session': ['`Session`', 'Fails unless the session holds the lock', 'the key without its value'],
  'check-not-exists': ['', 'Fails if the key exists', 'nothing'],
  delete: ['', 'Deletes the key', 'nothing'],
  'delete-tree': ['', 'Deletes all keys with this prefix', 'nothing'],
  'delete-cas': ['`Index`', 'Deletes the key; fails if its `ModifyIndex` is not `Index`', 'nothing'],
}

const Verb = choice(
  ['get', 'set', 'cas', 'delete', 'delete-cas'],
  '`cas` and `delete-cas` compare the `ModifyIndex` in the object.',
)

const step = model(
  'TransactionOperation',
  'One step of a transaction. It has exactly one of `KV`, `Node`, `Service`, `Check` and `Session`.',
  optional({
    KV: object(
      {
        Verb: choice(Object.keys(keyVerbs), 'What to do.'),
        Key: 'The key or prefix.',
        ...optional({
          Value: base64('The value.'),
          Flags: keyFlags,
          Index: integer('The expected `ModifyIndex`.'),
          Session: "A session's ID.",
        }),
        ...inNamespace,
      },
      'On a key.',
    ),
    Node: object(
      {
        Verb,
        Node: object(
          { ...writable(node, 'Datacenter'), 'ModifyIndex?': integer('For `cas` and `delete-cas`.') },
          'The node. It needs `Node`; for `get`, `ID` works too.',
        ),
      },
      'On a node.',
    ),
    Service: object(
      {
        Verb,
        Node: 'The name of an existing node.',
        Service: about(
          serviceInput,
          'The instance. Every verb but `get` needs its `Service`, even a deletion.',
        ),
      },
      'On an instance.',
    ),
    Check: object({ Verb, Check: about(checkInput, 'The check, with its `Node`.') }, 'On a check.'),
    Session: object(
      {
        Verb: choice(['delete'], 'Destroys the session.'),
        Session: object({ ID: "The session's ID." }, 'The session.'),
      },
      'On a session.',
    ),
  }),
)

const outcome = model('TransactionOutcome', 'The results of all operations, or their errors.', {
  Results: orNull(
    list(
      object(
        optional({
          KV: about(keyValue, 'A key. Only the `get` verbs fill in its `Value`.'),
          Node: about(node, 'A node.'),
          Service: about(service, 'An instance.'),
          Check: about(check, 'A check.'),
        }),
      ),
      'In order. An operation may add none or several, so the positions differ from those of the request.',
    ),
  ),
  Errors: orNull(
    list(
      object({ OpIndex: integer('The position of the operation, from 0.'), What: 'Why it failed.' }),
      'Null after a success.',
    ),
  ),
  ...readFacts,
})

export const transactions: Topic = {
  name: 'transactions',
  title: 'Transactions',
  introduction: 'A transaction reads and changes keys and the catalog atomically.',
  operations: [
    operation('runTransaction', 'PUT /v1/txn', 'Run a transaction', {
      details: `The operations run in order, and each sees the effects of earlier ones. If one fails, nothing changes. Values are in base64: \`printf green | base64\` gives \`Z3JlZW4=\`. Size and count are [limited](../limits.md). Consistency modes apply only if no operation writes.\n\n${table(
        ['Verb for `KV`', 'Further fields', 'Effect', 'Result'],
        Object.entries(keyVerbs).map(([verb, cells]) => [code(verb), ...cells]),
      )}`,
      needs:
        'that of each operation on its own, and `key:write` for `check-not-exists`; results that the token may not read are left out',
      read: 'modes',
      parameters: ending,
      body: list(step),
      returns: about(outcome, 'All operations succeeded.'),
      replies: {
        409: {
          description: 'An operation failed or was not permitted, and nothing changed.',
          content: { [json]: outcome },
        },
      },
      examples: [
        {
          body: [
            { KV: { Verb: 'cas', Key: 'config/cart/colour', Value: 'Z3JlZW4=', Index: 0 } },
            { KV: { Verb: 'set', Key: 'config/cart/size', Value: 'NDI=' } },
            { KV: { Verb: 'get-tree', Key: 'config/cart/' } },
          ],
        },
        {
          body: [
            { Node: { Verb: 'set', Node: { Node: 'db-2', Address: '192.0.2.8' } } },
            { Service: { Verb: 'set', Node: 'db-2', Service: { Service: 'db', Port: 5432 } } },
          ],
        },
      ],
    }),
  ],
}
