import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recall, remember } from '#inspector/web/memory.ts';

test('preferences persist in localStorage, and disabled storage causes no error', (context) => {
  const before = Object.getOwnPropertyDescriptor(globalThis, 'localStorage') ?? {};
  context.after(() => Object.defineProperty(globalThis, 'localStorage', before));
  const kept = new Map<string, string>();
  const storage = {
    getItem: (key: string) => kept.get(key) ?? null,
    setItem: (key: string, value: string) => kept.set(key, value),
    removeItem: (key: string) => kept.delete(key),
  };
  Object.defineProperty(globalThis, 'localStorage', { configurable: true, get: () => storage });
  remember('theme', 'dark');
  assert.equal(recall('theme'), 'dark');
  remember('theme', null);
  assert.equal(recall('theme'), null);
  const refuse = (): never => {
    throw new Error('storage is switched off');
  };
  Object.defineProperty(globalThis, 'localStorage', { configurable: true, get: refuse });
  remember('theme', 'dark');
  assert.equal(recall('theme'), null);
});
