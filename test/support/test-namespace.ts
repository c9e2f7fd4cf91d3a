/** `TEST_NAMESPACE=dev` runs existing tests inside that namespace, which must behave like a cluster of its own. */
export const testNamespace = process.env['TEST_NAMESPACE'] || undefined
