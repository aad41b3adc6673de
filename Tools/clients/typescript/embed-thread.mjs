// Joins the compiled renewal thread and its imports into one script, and writes that as the module `thread/source.js`.
//
//   node embed-thread.mjs DIST

import { readFileSync, writeFileSync } from "node:fs";
import { posix } from "node:path";

const ENTRY = "thread/main.js";
const [dist] = process.argv.slice(2);

/** @type {Map<string, string>} The code of each module, by its path in `dist`. */
const modules = new Map();

/** @param {string} path */
function addModule(path) {
  if (modules.has(path)) return;
  modules.set(path, "");
  const code = readFileSync(`${dist}/${path}`, "utf8").replace(/require\("(\.[^"]+)"\)/g, (_, relative) => {
    const imported = posix.join(posix.dirname(path), relative);
    addModule(imported);
    return `loadModule("${imported}")`;
  });
  modules.set(path, code);
}

addModule(ENTRY);
const definitions = [...modules].map(([path, code]) => `"${path}"(exports) {\n${code}}`);
const script = `
const definitions = {${definitions.join(",\n")}};
const loaded = {};
function loadModule(path) {
  if (!loaded[path]) definitions[path]((loaded[path] = {}));
  return loaded[path];
}
loadModule("${ENTRY}");`;
writeFileSync(`${dist}/thread/source.js`, `exports.THREAD_SOURCE = ${JSON.stringify(script)};\n`);
writeFileSync(`${dist}/esm/thread/source.js`, `export const THREAD_SOURCE = ${JSON.stringify(script)};\n`);
