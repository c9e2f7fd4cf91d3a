/** The paths of the CA that agents also request themselves. */

export const rootsPath = '/v1/connect/ca/roots'
export const agentRootsPath = '/v1/agent/connect/ca/roots'
export const configurationPath = '/v1/connect/ca/configuration'
export const signPath = '/v1/internal/connect/ca/sign'
export const intermediatePath = '/v1/internal/connect/ca/sign-intermediate'
