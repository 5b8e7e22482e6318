/** Finds chains of inheritance that are too long to read. */
import { readFileSync } from "node:fs";
import path from "node:path";

/** The most classes from this repository that one inheritance chain may have. */
const MAX_DEPTH = 3;

/**
 * Finds inheritance chains that are too deep.
 *
 * @returns a pair of a file and a message for each problem.
 */
export function classProblems(files) {
  const classes = files.filter((file) => /\.tsx?$/.test(file)).flatMap(classesOf);
  const chainOf = (child) => {
    // If several classes have the base class's name, assume the one in the nearest file.
    const distance = ({ file }) => (file === child.file ? 0 : path.relative(child.file, file).split(path.sep).length);
    const [base] = classes
      .filter((each) => each !== child && each.name === child.base)
      .toSorted((a, b) => distance(a) - distance(b));
    return [child.name, ...(base === undefined ? [] : chainOf(base))];
  };
  return classes.flatMap((each) => {
    const chain = chainOf(each);
    return chain.length > MAX_DEPTH ? [[each.file, `more than ${MAX_DEPTH} classes deep: ${chain.join(" → ")}`]] : [];
  });
}

function classesOf(file) {
  const text = readFileSync(file, "utf8").replaceAll(/\/\*.*?\*\/|\/\/[^\n]*/gs, "");
  return [...text.matchAll(/\bclass\b/g)].flatMap(({ index }) => {
    const head = withoutTypeParameters(text.slice(index, index + 400).replaceAll("=>", ""));
    const match = /^class\s+(?:(\w+)\s+)??(?:extends (\w+)|implements|\{)/.exec(head);
    return match === null ? [] : [{ file, name: match.at(1) ?? "(anonymous)", base: match[2] }];
  });
}

function withoutTypeParameters(text) {
  const shorter = text.replaceAll(/<[^<>]*>/g, "");
  return shorter === text ? text : withoutTypeParameters(shorter);
}
