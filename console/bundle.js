// Makes ui/app.js, which is committed so that building the program needs no Node.js. One file, because a browser takes longer
// for each further request than for all of the code. With --check it only says whether what is committed is up to date.
import { buildSync } from "esbuild";
import { readFileSync, writeFileSync } from "node:fs";

const SHIPPED = ["preact", "htm"];

const read = (name, file) => readFileSync(`node_modules/${name}/${file}`, "utf8");
const about = (name) => {
  const { version, license } = JSON.parse(read(name, "package.json"));
  return `${name} ${version} (${license})`;
};
const js = `// Generated from console/src by \`npm run bundle\`. Holds ${SHIPPED.map(about).join(" and ")}: see LICENSES.txt.`;
const options = { bundle: true, minify: true, lineLimit: 500, format: "esm", target: "es2024", write: false };

const files = {
  "ui/app.js": buildSync({ entryPoints: ["src/app.js"], banner: { js }, ...options }).outputFiles[0].text,
  "ui/LICENSES.txt": SHIPPED.map((name) => `${about(name)}\n\n${read(name, "LICENSE")}`).join("\n\n"),
};

for (const [path, text] of Object.entries(files)) {
  if (!process.argv.includes("--check")) writeFileSync(path, text);
  else if (readFileSync(path, "utf8") !== text) throw new Error(`${path} is out of date: npm run bundle`);
}
