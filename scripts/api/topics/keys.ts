import { key as record } from '../../../src/records/key.ts'
import { returned } from '../from-record.ts'
import { inNamespace, json, operation, plain, present, type Topic } from '../operation.ts'
import {
  about,
  binary,
  duration,
  either,
  flag,
  integer,
  list,
  membersOf,
  model,
  optional,
  orNull,
  text,
  texts,
  time,
  type Schema,
} from '../schema.ts'

export const keyFlags: Schema = {
  ...integer('An unsigned 64-bit number of your own, stored with the value.'),
  format: 'uint64',
}

export const keyValue = returned('KeyValue', 'A key with its value.', record, {
  Key: 'The whole name.',
  Value: 'Null if it is empty.',
  Flags: keyFlags,
  LockIndex: 'How often the lock was acquired.',
  Session: 'The session that holds the lock.',
  'Expire?': duration('The `expire` of the last write.'),
  ...inNamespace,
})

export const author = model('Author', 'The token that made a change.', {
  AccessorID: 'Identifies the token.',
  Description: 'Its description at that time.',
})

export const wasHeld = {
  'WasHeld?': flag('For a deletion: the key had a session or an expiry. Missing if that was not recorded.'),
}

const version = model('KeyVersion', 'A [version](../keys.md#key-versions) of a key.', {
  ...membersOf(keyValue, 'Key', 'Namespace', 'LockIndex', 'Session', 'Expire', 'CreateIndex'),
  Time: orNull(time('When it was written, if that is known.')),
  Deleted: flag('The write deleted the key.'),
  ...wasHeld,
  'LockedAt?': time('When the current lock was acquired.'),
  'Author?': about(author, 'Missing without ACLs, and if an expiry or the end of a session deleted the key.'),
})

const content = model('KeyContent', 'What a key contained.', {
  ...membersOf(keyValue, 'Key', 'Namespace', 'LockIndex', 'Session', 'Expire', 'CreateIndex', 'ModifyIndex'),
})

const changedKey = model('ChangedKey', 'What a change did to one key.', {
  Key: 'The whole name.',
  Kind: { ...text('What happened to it.'), enum: ['created', 'changed', 'deleted'] },
  ...wasHeld,
  'Before?': about(content, 'With `change`, unless the key was created.'),
  'After?': about(content, 'With `change`, unless the key was deleted.'),
})

const changeSet = model('KeyChangeSet', 'What one write or transaction did below a prefix.', {
  Index: integer('The number of the change: the `ModifyIndex` that it gave its keys.'),
  Time: time('When it was written.'),
  'Author?': about(author, 'Needs `key:write` on one of the keys, or `acl:read`.'),
  Keys: about(list(changedKey), 'Those whose versions are still kept, sorted by name.'),
  'Complete?': flag('With `change`: the versions prove that `Keys` lacks nothing.'),
  'Reasons?': texts(
    'With `change`: why it may be [incomplete](../keys.md#key-versions). `oldest-change`, `version-limit` or `outside-prefix`.',
  ),
})

export const ofKey = {
  key: 'The key, or a prefix with `recurse`. It may contain slashes, plain or as `%2F`.',
}

export const keys: Topic = {
  name: 'keys',
  title: 'Keys',
  introduction: 'The key/value store. To change several keys at once, use a [transaction](transactions.md).',
  operations: [
    operation('writeKey', 'PUT /v1/kv/{key}', 'Write a key', {
      details: 'At most one of `cas`, `acquire` and `release` may be given.',
      parameters: {
        key: 'The key. It may contain slashes.',
        ...optional({
          flags: keyFlags,
          cas: integer('Writes only if the key has this `ModifyIndex`. 0: only if it does not exist.'),
          acquire: 'Writes only if this session holds or can take the [lock](../keys.md#locks).',
          release: 'Writes and unlocks, if this session holds the lock.',
          expire: duration(
            '[Deletes the key](../keys.md#keys-that-expire) unless it is written again within this time, from `1s` to `24h`.',
          ),
        }),
      },
      body: binary('The value itself, without any encoding.'),
      returns: flag('`false` if a condition did not hold.'),
      examples: [{ target: '/v1/kv/config/shop/colour', body: 'green' }],
    }),
    operation('readKey', 'GET /v1/kv/{key}', 'Read keys', {
      needs: '`key:read`; lists leave out other keys, and need `key:list` with `acl.enable_key_list_policy`',
      read: 'blocking',
      parameters: {
        ...ofKey,
        ...optional({
          raw: present('Returns only the value, without encoding.'),
          recurse: present('Returns all keys with this prefix.'),
          keys: present('Returns only the names with this prefix.'),
          separator: 'With `keys`: cuts each name after the next such text, to list one folder.',
          history: present("Returns the key's versions, newest first. Needs `key:write`."),
        }),
      },
      replies: {
        200: {
          description: 'A list, even for one key. It has names with `keys`, and versions with `history`.',
          content: { [json]: either([list(keyValue), list(version), texts()]), [plain]: text() },
        },
        404: {
          description: 'No key matches. `X-Consul-Index` is set, so you can wait for one.',
          content: {},
        },
      },
      examples: [{ target: '/v1/kv/config/shop/colour?raw' }, { target: '/v1/kv/config/?recurse' }],
    }),
    operation('listKeyChangeSets', 'GET /v1/kv-changes/{key}', 'List the changes below a prefix', {
      needs:
        '`key:read` on everything below the prefix (with `change`, `key:write` on the keys that it wrote there), and `key:list` with `acl.enable_key_list_policy`',
      read: 'modes',
      parameters: {
        key: 'The prefix. It may be empty, or contain slashes.',
        'limit?': integer('How many changes to return, up to 1,000. Default: 20.'),
        'change?': integer(
          'Returns only this change, with values. The list is empty if no version of it is kept.',
        ),
      },
      returns: about(list(changeSet), 'Newest first.'),
      examples: [{ target: '/v1/kv-changes/config/?limit=1' }],
    }),
    operation('deleteKey', 'DELETE /v1/kv/{key}', 'Delete keys', {
      needs: '`key:write`, with `recurse` on everything below the prefix',
      parameters: {
        ...ofKey,
        'recurse?': present('Deletes all keys with this prefix.'),
        'cas?': integer(
          'Deletes only if the key has this `ModifyIndex`. With `recurse`, only if no key has a higher one; pass the `X-Consul-Index` of the listing.',
        ),
      },
      returns: flag('`false` if `cas` did not match. A missing key is no error.'),
    }),
    operation('purgeKey', 'DELETE /v1/kv-purge/{key}', 'Delete keys and erase their versions', {
      details:
        'Erases the [versions](../keys.md#key-versions) even if the keys no longer exist. This cannot be undone.',
      needs: '`key:write`, with `recurse` on everything below the prefix',
      parameters: { ...ofKey, 'recurse?': present('Purges all keys with this prefix.') },
      returns: flag('Always `true`. A missing key is no error.'),
    }),
  ],
}
