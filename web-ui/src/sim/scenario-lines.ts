/** Quotes a name for a scenario line. */
export const quoteName = (name: string): string =>
  /^[\w.=-]+$/.test(name) ? name : `"${name.replaceAll('"', '""')}"`;
