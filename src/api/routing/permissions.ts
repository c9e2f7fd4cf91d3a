/** The permissions that routes require. */
import type { NeededPermission } from '../../ports/route.ts'

/** Permissions that do not depend on what the request is about. */
export const agentRead: NeededPermission = { resource: 'agent', access: 'read', on: 'this-node' }
export const agentWrite: NeededPermission = { resource: 'agent', access: 'write', on: 'this-node' }
export const nodeWrite: NeededPermission = { resource: 'node', access: 'write', on: 'this-node' }
export const operatorRead: NeededPermission = { resource: 'operator', access: 'read' }
export const operatorWrite: NeededPermission = { resource: 'operator', access: 'write' }
export const keyringRead: NeededPermission = { resource: 'keyring', access: 'read' }
export const keyringWrite: NeededPermission = { resource: 'keyring', access: 'write' }
export const peeringRead: NeededPermission = { resource: 'peering', access: 'read' }
export const peeringWrite: NeededPermission = { resource: 'peering', access: 'write' }
export const aclRead: NeededPermission = { resource: 'acl', access: 'read' }
export const aclWrite: NeededPermission = { resource: 'acl', access: 'write' }

/** Permissions for the name at the end of the path. */
export const keyWrite: NeededPermission = { resource: 'key', access: 'write', on: 'name-in-path' }
export const eventWrite: NeededPermission = { resource: 'event', access: 'write', on: 'name-in-path' }
export const nodeRead: NeededPermission = { resource: 'node', access: 'read', on: 'name-in-path' }
export const serviceRead: NeededPermission = { resource: 'service', access: 'read', on: 'name-in-path' }
