// What slow motion adds to the ring. `Story` in widgets/groupkit_widgets/dashboard/frames.py explains the keys.

/** @typedef {{parts: string[], counted: string[], labels: Record<string, string>, words: Record<string, string> | null, snapshots: Record<string, number>, reading: boolean}} Story */

/**
 * The story of the time that is shown. There is none while the switch is off, in the past, and after the end.
 * @type {(store: any) => Story | null}
 */
export const storyOf = (store) => (store.viewTime === null && !store.ended ? (store.story ?? null) : null);

/**
 * A few words for some peers: those of the story, and the answers to *Read here*.
 * @type {(store: any) => Record<string, string>}
 */
export function labelsOf(store) {
  if (store.viewTime !== null || store.ended) return {};
  return { ...store.answers, ...store.story?.labels };
}

/**
 * The peers that the sentence of a scene names or counts. If these are all of them, none would stand out.
 * @type {(store: any) => Set<string>}
 */
export function namedPeers(store) {
  const { parts = [], counted = [] } = storyOf(store) ?? {};
  const named = parts.filter((_, place) => place % 2);
  const hasExample = named.some((name) => counted.includes(name));
  const names = new Set(hasExample ? named : [...named, ...counted]);
  return names.size < store.latest.peers.size ? names : new Set();
}

/**
 * Whether the ring leaves out timers, votes and routine messages, since the scene is about something else.
 * A pause brings them back.
 * @type {(store: any) => boolean}
 */
export const isFocused = (store) =>
  storyOf(store) !== null && store.running && ["write", "read", "change", "repair", "notice"].includes(store.slowPhase);

/** @type {(store: any, message: {number: number}) => boolean} */
export const isOfScene = (store, { number }) => storyOf(store)?.words?.[number] !== undefined;

/** @type {(store: any) => boolean} A notice, such as that a leader steps down, may interrupt a repair. */
export const isRepairShown = (store) => storyOf(store) !== null && ["repair", "notice"].includes(store.slowPhase);
