// Copies the libraries that package.json pins into ui/vendor; with --check it only says whether they are the same.
import { readFileSync, writeFileSync } from "node:fs";

const read = (path) => readFileSync(`node_modules/${path}`, "utf8");
const about = (name) => {
  const { version, license } = JSON.parse(read(`${name}/package.json`));
  return `${name} ${version}, ${license}`;
};
// Browsers resolve no bare names, and the maps of the sources are not shipped.
const code = (name, path) =>
  `// ${about(name)}: see LICENSES.txt\n` +
  read(`${name}/${path}`)
    .replace('from"preact"', 'from"./preact.js"')
    .replace(/\/\/# sourceMappingURL=.*\n?/, "");

const files = {
  "preact.js": code("preact", "dist/preact.mjs"),
  "hooks.js": code("preact", "hooks/dist/hooks.mjs"),
  "htm.js": code("htm", "dist/htm.mjs"),
  "LICENSES.txt": ["preact", "htm"].map((name) => `${about(name)}\n\n${read(`${name}/LICENSE`)}`).join("\n\n"),
};

for (const [name, text] of Object.entries(files)) {
  const path = `ui/vendor/${name}`;
  if (!process.argv.includes("--check")) writeFileSync(path, text);
  else if (readFileSync(path, "utf8") !== text) throw new Error(`${path} is not what is pinned: run node vendor.js`);
}
