/** Whether a name has only the characters that a policy name may have, with at most one slash. */
export const hasPolicyNameSyntax = (name: string): boolean => /^[\w-]+(?:\/[\w-]*)?$/.test(name)
